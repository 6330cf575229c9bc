/**
 * Runs Raft on a Maelstrom node. Once `init` has listed the cluster's nodes, this module starts a `Replica` (the driver
 * of the Raft core) with a state machine, a log store and a transport.
 */

import { randomInt } from 'node:crypto';
import { messageOf } from '../common/message-of.ts';
import { type Batch, inBatches, parseBatch } from '../machine/batches.ts';
import { EncodedSnapshots } from '../machine/encoded-snapshots.ts';
import { jsonFormat } from '../machine/json-format.ts';
import type { StateMachine } from '../machine/machine.ts';
import type { MachineKit } from '../machine/machine-kit.ts';
import { resultOverheadBytes, SessionMachine } from '../machine/sessions.ts';
import type { LogStore } from '../persistence/log-store.ts';
import { incarnations, randomIncarnation } from '../raft/incarnation.ts';
import { asNodeId, createRandom, membershipOf, type Settings } from '../raft/index.ts';
import { estimateRoundTrip } from '../raft/timing/adaptive-timeout.ts';
import {
  defaultTickMs,
  type Operation,
  type Outcome,
  Replica,
  realClock,
  type WireFormat,
} from '../replica/index.ts';
import { defaultMaxOpenRequests } from '../replica/replica-options.ts';
import { checkedSizeOf, sizeOf } from './command-size.ts';
import { errorCodes, RpcError } from './errors.ts';
import { GroupCommit } from './group-commit.ts';
import type { MaelstromNode } from './node.ts';
import { type ServeOptions, settingsOf } from './serve-options.ts';
import type { Logged } from './stored-workload.ts';
import { PeerTransport } from './transport/peer-transport.ts';

/** The interface through which request handlers use Raft. */
export interface RaftService<Command, Query, Result> {
  /** Commits a command or runs a linearizable query. Works on any node, not only on the leader. */
  submit(operation: Operation<Command, Query>, timeoutMs: number): Promise<Outcome<Result>>;
  /** Queries this node's copy of the state machine, which may be stale. */
  queryLocally(query: Query): Result;
  /** The estimated round-trip time between nodes, in milliseconds; infinite if it is too long to estimate. */
  readonly roundTripMs: number;
}

export interface ReplicationOptions<Command, Query, Result, Machine>
  extends Omit<
    ServeOptions<Command, Query, Result, Machine>,
    'createStore' | 'requestTimeoutMs' | 'isUnderMaelstrom'
  > {
  readonly openStore: () => Promise<LogStore<Logged<Command>>>;
  /** Whether the seed also determines the incarnation, which makes a simulation repeatable. Default: false. */
  readonly isSimulated?: () => boolean;
}

interface RunningReplica<Command, Query, Result, Machine> {
  readonly replica: Replica<Batch<Command>, Batch<Query>, Batch<Result>>;
  readonly machine: Machine;
  readonly settings: Settings;
}

/** The leader does not send larger results back to a follower, which takes them from its own state machine. */
const maxResponseBytes = 1024 * 1024;

export class ReplicatedMachine<
  Command,
  Query,
  Result,
  Snapshot,
  Machine extends StateMachine<Command, Query, Result, Snapshot>,
> implements RaftService<Command, Query, Result>
{
  readonly #node: MaelstromNode;
  readonly #kit: MachineKit<Command, Query, Result, Snapshot, Machine>;
  readonly #options: ReplicationOptions<Command, Query, Result, Machine>;
  readonly #peers: PeerTransport<Batch<Command>, Batch<Result>>;
  readonly #commands: GroupCommit<Command, Result>;
  readonly #queries: GroupCommit<Query, Result>;
  #running: RunningReplica<Command, Query, Result, Machine> | null = null;

  /** @param kit creates the state machine, and parses its commands, results and snapshots */
  constructor(
    node: MaelstromNode,
    kit: MachineKit<Command, Query, Result, Snapshot, Machine>,
    options: ReplicationOptions<Command, Query, Result, Machine>,
  ) {
    this.#node = node;
    this.#kit = kit;
    this.#options = options;
    const { clock = realClock } = options;
    this.#peers = new PeerTransport(node, batchWireFormat(kit), options);
    this.#commands = new GroupCommit(clock, (command, timeoutMs, bytes) =>
      this.#requireRunning().replica.submit({ kind: 'command', command }, timeoutMs, bytes),
    );
    this.#queries = new GroupCommit(clock, (query, timeoutMs) =>
      this.#requireRunning().replica.submit({ kind: 'query', query }, timeoutMs),
    );
    // The batches must reach the core before it is drained, so that they share a message with the forwarded ones.
    node.afterInput(() => {
      this.#commands.flush();
      this.#queries.flush();
    });
    node.onInit(() => this.#start());
    node.onEnd(() => this.#running?.replica.stop());
  }

  submit(operation: Operation<Command, Query>, timeoutMs: number): Promise<Outcome<Result>> {
    this.#requireRunning();
    if (this.#commands.size + this.#queries.size >= defaultMaxOpenRequests)
      return Promise.resolve({ kind: 'refused', reason: 'overloaded' });
    if (operation.kind === 'query') return this.#queries.add(operation.query, timeoutMs, 0);
    return this.#commands.add(operation.command, timeoutMs, checkedSizeOf(operation.command));
  }

  queryLocally(query: Query): Result {
    return this.#requireRunning().machine.query(query);
  }

  /** Whether this node has found a leader and opened its session, so that requests take no longer than usual. */
  get hasCaughtUp(): boolean {
    return this.#running?.replica.hasCaughtUp ?? false;
  }

  /** Estimates the round-trip time from the election timeout, which the leader derives from its own measurements. */
  get roundTripMs(): number {
    const { replica, settings } = this.#requireRunning();
    const { tickMs = defaultTickMs } = this.#options;
    // This transport measures no links, so the response timeout equals the election timeout.
    const electionTicks = Math.round(replica.responseTimeoutMs() / tickMs);
    return estimateRoundTrip(electionTicks, settings, this.#node.nodeIds.length) * tickMs;
  }

  async #start(): Promise<void> {
    const { id, nodeIds } = this.#node;
    const { openStore, clock = realClock, observer = {}, tickMs = defaultTickMs } = this.#options;
    const store = await openStore();
    const seed = this.#options.seed + nodeIds.indexOf(id);
    const incarnation = this.#options.isSimulated?.() ? undefined : randomInt(incarnations);
    const settings = settingsOf(nodeIds.length, this.#options);
    const machine = this.#kit.create();
    const sessions = this.#withSessions(machine);
    const replica = await Replica.start({
      id: asNodeId(id),
      membership: membershipOf(nodeIds.map(asNodeId)),
      machine: sessions,
      store,
      transport: this.#peers.connect(
        incarnation ?? randomIncarnation(createRandom(seed)),
        () => this.#running?.replica,
      ),
      readConsistency: settings.leaseReads ? 'linearizableByLease' : 'linearizable',
      seed,
      incarnation,
      settings,
      sizeOf,
      isLargeResult: (results) => this.#sizeOfResults(results) > maxResponseBytes,
      clock,
      tickMs,
      observer,
    }).catch((error: Error) => {
      // The store is corrupt or unreadable.
      observer.onHalted?.(messageOf(error), null);
      throw new RpcError(errorCodes.crash, messageOf(error));
    });
    this.#running = { replica, machine, settings };
    observer.onStart?.(replica, machine, sessions);
  }

  /** Sessions deduplicate commands, so that the replica can retry them. (Dissertation 6.3) */
  #withSessions(machine: Machine): SessionMachine<Batch<Command>, Batch<Query>, Batch<Result>> {
    const kit = this.#kit;
    const { wrapMachine = (inner) => inner, sessionLimits = {} } = this.#options;
    if (machine.files ?? machine.prepare ?? machine.prepareQuery)
      throw new TypeError('a machine with files, prepare or prepareQuery needs startNode');
    const encoded = new EncodedSnapshots<Command, Query, Result, Snapshot>(machine, kit.snapshots);
    return new SessionMachine(inBatches(wrapMachine(encoded)), {
      sizeOf: (results) => this.#sizeOfResults(results),
      results: jsonFormat(batchWireFormat(kit).parseResult),
      limits: sessionLimits,
    });
  }

  #sizeOfResults({ $batch: results }: Batch<Result>): number {
    let bytes = resultOverheadBytes * (results.length - 1);
    for (const result of results) bytes += this.#kit.sizeOfResult(result);
    return bytes;
  }

  #requireRunning(): RunningReplica<Command, Query, Result, Machine> {
    if (this.#running === null)
      throw new RpcError(errorCodes.temporarilyUnavailable, 'the node is still starting');
    return this.#running;
  }
}

export function batchWireFormat<Command, Result>(
  kit: WireFormat<Command, Result>,
): WireFormat<Batch<Command>, Batch<Result>> {
  const parseCommand = (value: unknown): Command => kit.parseCommand(value);
  const parseResult = (value: unknown): Result => kit.parseResult(value);
  return {
    parseCommand: (value) => parseBatch(value, parseCommand),
    parseResult: (value) => parseBatch(value, parseResult),
  };
}
