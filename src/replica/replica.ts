/**
 * One node of a replicated state machine. It connects three parts:
 *
 *     Dispatcher         routes and retries the requests of this node's clients
 *     ForwardedRequests  answers the commands that other nodes forward to this one
 *     Driver             runs the Raft core for both, with the log store, the transport and the state machine
 *
 * The library and the store extend each part: see cluster/replica.
 */

import { stackOf } from '../common/message-of.ts';
import type { SessionCommand } from '../machine/session-command.ts';
import { statusWithHalt } from '../raft/explaining/status.ts';
import type { LogIndex, NodeId, RaftStatus } from '../raft/index.ts';
import { Applier } from './applier.ts';
import { Dispatcher } from './dispatcher.ts';
import { Driver, type DriverListener } from './driver.ts';
import { FollowerStall } from './follower-stall.ts';
import { ForwardedRequests } from './forwarded-requests.ts';
import { loadCore } from './load-core.ts';
import type { ControlOutcome, Operation, Outcome, RefusedReason } from './operation.ts';
import {
  defaultMaxOpenRequests,
  defaultTickMs,
  type ReplicaMessage,
  type ReplicaOptions,
} from './replica-options.ts';
import type { NewRequest } from './requests.ts';
import type { ForwardRequest } from './transport.ts';

export interface ReplicaParts<Command, Query, Result> {
  readonly driver: Driver<Command, Query, Result>;
  readonly dispatcher: Dispatcher<Command, Query, Result>;
  readonly forwarded: ForwardedRequests<Command, Query, Result>;
}

/** How long a follower may be cut off from its leader, beyond the response timeout, before it counts as stalled. */
const stallGraceMs = 5000;

export class Replica<
  Command,
  Query,
  Result,
  Parts extends ReplicaParts<Command, Query, Result> = ReplicaParts<Command, Query, Result>,
> {
  readonly #options: ReplicaOptions<Command, Query, Result>;
  protected readonly parts: Parts;
  readonly #stall = new FollowerStall();

  protected constructor(
    options: ReplicaOptions<Command, Query, Result>,
    createParts: (listener: DriverListener<Command, Result>) => Parts,
  ) {
    this.#options = options;
    this.parts = createParts({
      onRoleChange: (leader) => this.handleRoleChange(leader),
      onApplied: (entry, result) => this.parts.dispatcher.handleApplied(entry, result),
      dueMs: () => Math.min(this.parts.forwarded.dueMs, this.parts.dispatcher.dueMs),
      onTimer: () => {
        this.parts.forwarded.expire(options.clock.now());
        this.parts.dispatcher.tick(options.clock.now());
      },
      stop: (reason) => this.stop(reason),
    });
    this.parts.driver.setTimer();
  }

  /** Loads the store and starts the node. Rejects when the store cannot be read. */
  static async start<Command, Query, Result>(
    options: ReplicaOptions<Command, Query, Result>,
  ): Promise<Replica<Command, Query, Result>> {
    const core = await loadCore(options);
    return new Replica(options, (listener) => {
      const applier = new Applier(options, (error) => driver.halt(stackOf(error), error));
      const driver: Driver<Command, Query, Result> = new Driver(options, core, applier, listener);
      const dispatcher = new Dispatcher(options, driver);
      return { driver, dispatcher, forwarded: new ForwardedRequests(options, driver) };
    });
  }

  /**
   * Executes a client's operation, forwarding it to the leader if necessary. The promise never rejects.
   * It settles at the deadline at the latest.
   *
   * @param bytes the size of the command, if the caller knows it; default: the result of `sizeOf`
   * @param limitMs the limit up to which a `ClusterReplica` may extend `timeoutMs` on a slow link
   */
  submit(
    operation: Operation<Command, Query>,
    timeoutMs: number,
    bytes: number = operation.kind === 'command' ? this.#options.sizeOf(operation.command) : 0,
    limitMs: number = timeoutMs,
  ): Promise<Outcome<Result>> {
    const { clock, observer } = this.#options;
    const startMs = clock.now();
    return new Promise((resolve) => {
      const settle = (outcome: Outcome<Result>): void => {
        resolve(outcome); // resolve first, in case the observer throws
        observer?.onAnswered?.(operation.kind, outcome, clock.now() - startMs);
      };
      const deadlineMs = startMs + timeoutMs;
      const latestMs = startMs + Math.max(timeoutMs, limitMs);
      if (this.parts.driver.stopReason !== null) settle({ kind: 'refused', reason: 'stopped' });
      else this.admit({ operation, command: null, bytes, deadlineMs, latestMs, settle }, startMs);
    });
  }

  protected admit(request: NewRequest<Command, Query, Result>, _startMs: number): void {
    if (this.isFull) request.settle({ kind: 'refused', reason: 'overloaded' });
    else this.parts.dispatcher.submit(request);
  }

  /** Handles a message from another node. Its fields must already be validated; see `parsePeerMessage`. */
  receive(message: ReplicaMessage<Command, Result>): void {
    if (this.parts.driver.stopReason !== null) return;
    this.#options.observer?.onReceived?.(message);
    if ('commitIndex' in message) this.#updateStall();
    this.route(message);
  }

  protected route(message: ReplicaMessage<Command, Result>): void {
    const { driver, dispatcher, forwarded } = this.parts;
    const { id, clock } = this.#options;
    switch (message.kind) {
      case 'forwardRequest':
        return forwarded.receive(message, clock.now(), this.leader === id, this.refusalOf(message));
      case 'forwardResponse':
        dispatcher.receiveResponse(message);
        return driver.setTimer();
      case 'forwardQuestion':
        return; // only a `ClusterReplica` sends and answers these
      default:
        return driver.step({ kind: 'receive', message });
    }
  }

  /** Why a forwarded command must be rejected, or null if it need not be. */
  protected refusalOf(_request: ForwardRequest<SessionCommand<Command>>): RefusedReason | null {
    return this.isFull ? 'overloaded' : null;
  }

  protected handleRoleChange(leader: NodeId | null): void {
    const { dispatcher } = this.parts;
    if (leader !== dispatcher.leader) dispatcher.setLeader(leader);
  }

  /** Called by the transport when messages to a peer may have been lost, typically once it is reachable again. */
  notePeerLost(peer: NodeId): void {
    const { driver, dispatcher } = this.parts;
    driver.step({ kind: 'peerUnreachable', peer });
    if (driver.stopReason === null) dispatcher.retry(peer);
  }

  /** Changes the voters and learners. Only the leader accepts this. */
  changeMembership(
    voters: readonly NodeId[],
    learners: readonly NodeId[] = [],
  ): Promise<ControlOutcome> {
    return this.parts.driver.control((requestId) => ({
      kind: 'changeMembership',
      requestId,
      voters,
      learners,
    }));
  }

  /** Transfers leadership to `target`, or to the best voter. Only the leader accepts this. */
  transferLeadership(target: NodeId | null = null): Promise<ControlOutcome> {
    return this.parts.driver.control((requestId) => ({
      kind: 'transferLeadership',
      requestId,
      target,
    }));
  }

  /** Stops the node. Open requests end as `refused` or `unknown`. */
  stop(reason = 'a stop was requested'): void {
    const { driver, dispatcher, forwarded } = this.parts;
    if (driver.stopReason !== null) return;
    driver.stop(reason);
    this.#options.transport.stop?.();
    dispatcher.stop();
    forwarded.stop();
  }

  /** The leader as far as this node knows, or null. */
  get leader(): NodeId | null {
    return this.parts.dispatcher.leader;
  }

  /** The number of pending requests, including those forwarded by other nodes. */
  get openRequests(): number {
    return this.parts.dispatcher.size + this.parts.forwarded.size;
  }

  protected get isFull(): boolean {
    return this.openRequests >= (this.#options.maxOpenRequests ?? defaultMaxOpenRequests);
  }

  /**
   * Whether the state machine has applied everything that was committed before this replica started. This holds once it
   * has applied the `openSession` entry that the replica proposes at startup, which follows all earlier commits.
   * Comparing with the leader's commit index would not suffice, because a new or deposed leader's may be too low.
   */
  get hasCaughtUp(): boolean {
    return this.parts.driver.view.appliedIndex >= this.parts.dispatcher.firstSessionIndex;
  }

  /** Whether this follower has been unable to reach its leader, or to get committed entries from it, for several seconds. */
  get isStalled(): boolean {
    const sinceMs = this.#updateStall();
    return sinceMs !== null && this.isStalledSince(sinceMs);
  }

  protected isStalledSince(sinceMs: number): boolean {
    return this.#options.clock.now() - sinceMs >= stallGraceMs + this.responseTimeoutMs();
  }

  #updateStall(): number | null {
    const { id, clock } = this.#options;
    const { driver } = this.parts;
    const { leader } = this;
    if (leader === null || leader === id) return null;
    return this.#stall.update(driver.view, driver.reaches(leader), clock.now());
  }

  /**
   * The response timeout for a node, in milliseconds, based on the election timeout and the link. If `node` is
   * omitted, a follower that knows its leader uses the link to the leader, and any other node uses its slowest link.
   */
  responseTimeoutMs(node: NodeId | null = this.leader): number {
    return this.parts.driver.responseTimeoutMs(node);
  }

  /** Returns a point-in-time summary of this node's state. */
  status(): RaftStatus {
    const { stopReason, core } = this.parts.driver;
    return statusWithHalt(stopReason, core.status());
  }

  /** Describes what this node is waiting for. Given an index, it explains why that entry is not committed yet. */
  explain(index?: LogIndex): string {
    const { stopReason, core } = this.parts.driver;
    if (stopReason !== null) return `${this.#options.id} has stopped: ${stopReason}`;
    return core.explain(index, this.#options.tickMs ?? defaultTickMs);
  }
}
