/** A replica without real peers. It follows a leader whose messages the test chooses. */

import assert from 'node:assert/strict';
import { ClusterReplica } from '../../src/cluster/replica/cluster-replica.ts';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import type { SessionCommand, SessionResult } from '../../src/machine/session-command.ts';
import { asLogIndex, asNodeId, asTerm, membershipOf } from '../../src/raft/index.ts';
import type {
  ForwardQuestion,
  ForwardRequest,
  Operation,
  Outcome,
} from '../../src/replica/index.ts';
import { Sum, SumMemoryStore, type SumReplica, watch, withSessions } from './replica-cluster.ts';

type ForwardedRequest = ForwardRequest<SessionCommand<number>>;

const self = asNodeId('n2');
const leader = asNodeId('n1');

export class ScriptedFollower {
  readonly clock: VirtualClock;
  /** All requests that the replica has forwarded. */
  readonly forwarded: ForwardedRequest[] = [];
  /** The status polls that the replica has sent instead of retransmitting large commands. */
  readonly statusPolls: ForwardQuestion[] = [];
  /** Requests that satisfy this are rejected at once. */
  shouldReject: (request: ForwardedRequest) => boolean = () => false;
  #replica: SumReplica | null = null;

  private constructor(clock: VirtualClock) {
    this.clock = clock;
  }

  /** Starts or restarts the replica, which then receives messages from the scripted leader. */
  static async start(
    seed: number,
    clock: VirtualClock = new VirtualClock(),
    commandBytes = 8,
  ): Promise<ScriptedFollower> {
    const follower = new ScriptedFollower(clock);
    const replica = await ClusterReplica.start<number, 'sum', number>({
      id: self,
      membership: membershipOf(['n1', 'n2', 'n3'].map(asNodeId)),
      seed,
      machine: withSessions(new Sum()),
      sizeOf: () => commandBytes,
      store: new SumMemoryStore(),
      transport: {
        send(message) {
          if (message.kind === 'forwardRequest') follower.#onForwarded(message);
          if (message.kind === 'forwardQuestion') follower.statusPolls.push(message);
        },
      },
      clock,
    });
    const round = { term: asTerm(1), commitIndex: asLogIndex(0), round: 1, electionTicks: 30 };
    const sendHeartbeat = (): void =>
      replica.receive({ kind: 'heartbeatRequest', from: leader, to: self, ...round });
    sendHeartbeat();
    clock.every(100, sendHeartbeat);
    follower.#attach(replica);
    await clock.advance(1);
    return follower;
  }

  #attach(replica: SumReplica): void {
    this.#replica = replica;
  }

  #onForwarded(request: ForwardedRequest): void {
    this.forwarded.push(request);
    if (!this.shouldReject(request)) return;
    this.clock.after(0, () =>
      this.#sendResponse(request, { kind: 'refused', reason: 'notLeader' }),
    );
  }

  /** Responds to the replica's openSession request with this session ID. */
  async openSession(session: number): Promise<void> {
    await this.respondDone(this.forwarded[0], { kind: 'opened', session });
  }

  /** Submits an operation, and returns a getter for its outcome. */
  async submit(
    operation: Operation<number, 'sum'>,
    timeoutMs: number,
    limitMs: number = timeoutMs,
  ): Promise<() => Outcome<number> | undefined> {
    const outcome = watch(this.#replica?.submit(operation, timeoutMs, undefined, limitMs));
    await this.clock.advance(1);
    return outcome;
  }

  /** Responds to a forwarded request as if the leader had applied it. */
  async respondDone(
    request: ForwardedRequest | undefined,
    result: SessionResult<number>,
  ): Promise<void> {
    await this.respond(request, { kind: 'done', result, index: asLogIndex(2) });
  }

  async respond(
    request: ForwardedRequest | ForwardQuestion | undefined,
    outcome: Outcome<SessionResult<number>>,
  ): Promise<void> {
    assert.ok(request !== undefined, 'the expected request was not forwarded');
    this.#sendResponse(request, outcome);
    await this.clock.advance(1);
  }

  #sendResponse(
    { id, attempt }: ForwardedRequest | ForwardQuestion,
    outcome: Outcome<SessionResult<number>>,
  ): void {
    const envelope = { kind: 'forwardResponse', from: leader, to: self } as const;
    this.#replica?.receive({ ...envelope, id, attempt, outcome });
  }

  /** Advances time while reporting that a large message is in transit on the link to the leader. */
  async simulateLargeTransfer(ms: number): Promise<void> {
    const stop = this.clock.every(50, () => this.#replica?.notePeerAlive(leader));
    await this.clock.advance(ms);
    stop();
  }

  stop(): void {
    this.#replica?.stop();
  }
}
