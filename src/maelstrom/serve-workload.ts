/**
 * Runs any workload on a replica. Requests become operations of the workload's machine, and
 * outcomes become replies. Every node can answer every client.
 */

import { randomInt } from 'node:crypto';
import { checkOptionsOf, type OptionKinds } from '../common/options.ts';
import { EncodedSnapshots } from '../machine/encoded-snapshots.ts';
import { isDeeperThan, type Json, maxJsonDepth, stringifyJson } from '../machine/json.ts';
import { jsonFormat } from '../machine/json-format.ts';
import type { StateMachine } from '../machine/machine.ts';
import type { MachineKit } from '../machine/machine-kit.ts';
import type { SessionCommand, SessionResult } from '../machine/session-command.ts';
import { parseSessionCommand, parseSessionResult } from '../machine/session-wire.ts';
import { type SessionLimits, SessionMachine } from '../machine/sessions.ts';
import { MemoryStore } from '../persistence/memory.ts';
import {
  asNodeId,
  createRandom,
  defaultSettings,
  membershipOf,
  type Settings,
  settingsForSize,
} from '../raft/index.ts';
import { drawLife } from '../raft/life.ts';
import {
  type Clock,
  defaultTickMs,
  type Observer,
  Replica,
  type ReplicaOptions,
  realClock,
  type WireFormat,
} from '../replica/index.ts';
import { measureCpuLoad } from './cpu-load.ts';
import { errorCodes, malformed, RpcError } from './errors.ts';
import type { Body } from './message.ts';
import type { MaelstromNode, Reply } from './node.ts';
import { outcomeReply } from './outcome-reply.ts';
import {
  defaultRequestTimeoutMs,
  hasLeavingClients,
  lastAnswerMs,
} from './quirks/client-timeout.ts';
import { findLauncher } from './quirks/launcher.ts';
import { PauseWatch } from './quirks/pause-watch.ts';
import { isRestartedByTest, storeForRun } from './quirks/run-store.ts';
import {
  createPeerTransport,
  type PeerTransport,
  receivePeers,
} from './transport/peer-transport.ts';
import type { RequestType, Workload } from './workload.ts';
import { createAdviser } from './wrong-workload.ts';

/** How a node runs a workload: its store, its time limits, and its observer. */
export interface ServeOptions<Command, Query, Result, Machine> {
  /** Default: in a test, files that survive a kill and end with the run; otherwise memory. */
  readonly createStore?: () => ReplicaOptions<Command, Query, Result>['store'];
  /** The seed of the cluster. Each node derives its own seed from it. */
  readonly seed: number;
  /**
   * The time limit for answering a request, if necessary with an error. Default: slightly less than
   * Maelstrom's clients wait, which is 950 ms for lin-kv and 4500 ms for the other workloads.
   */
  readonly requestTimeoutMs?: number;
  /**
   * Whether Maelstrom runs on this machine. If so, the node drops answers that may be too late because of network
   * delays, a pause or a restart. Default: detected without `createStore`, and false with it.
   */
  readonly isUnderMaelstrom?: boolean;
  readonly clock?: Clock;
  readonly observer?: WorkloadObserver<Machine>;
  /** The settings of the core. Default: defaultSettings, with longer times beyond seven nodes. */
  readonly settings?: Settings;
  /** Whether reads use leases: see Settings.leaseReads, which this sets. */
  readonly leaseReads?: boolean;
  /** Whether messages are sent around broken links. Must be the same on all nodes. Default: true. */
  readonly relaying?: boolean;
  /** Must be the same on all nodes. */
  readonly sessionLimits?: Partial<SessionLimits>;
  /** Replaces `settings.snapshotEntries`, and keeps a tenth as trailing entries. Null: no change. */
  readonly snapshotEntries?: number | null;
  /** The length of a tick, in milliseconds. */
  readonly tickMs?: number;
  /** Runs before `init` is answered, unless the node is restarted: then its clients wait for it. */
  readonly warmUp?: () => Promise<void>;
  /** Wraps the state machine, for example to record its inputs. */
  readonly wrapMachine?: (
    machine: StateMachine<Command, Query, Result, Uint8Array>,
  ) => StateMachine<Command, Query, Result, Uint8Array>;
}

const optionKinds: OptionKinds<ServeOptions<never, never, never, never>> = {
  createStore: 'function',
  seed: 'number',
  requestTimeoutMs: 'number',
  isUnderMaelstrom: 'boolean',
  clock: 'object',
  observer: 'object',
  settings: 'object',
  leaseReads: 'boolean',
  relaying: 'boolean',
  sessionLimits: 'object',
  snapshotEntries: 'number',
  tickMs: 'number',
  warmUp: 'function',
  wrapMachine: 'function',
};

/** What observers may read from a replica and do with it, for any workload. */
export type ServingReplica = Pick<
  Replica<unknown, unknown, unknown>,
  | 'status'
  | 'hasCaughtUp'
  | 'explain'
  | 'openRequests'
  | 'changeMembership'
  | 'transferLeadership'
  | 'stop'
>;

/** What observers may read from the sessions of a machine. */
export type ServingSessions = Pick<
  SessionMachine<unknown, unknown, unknown>,
  'sessionCount' | 'repeatedCommands' | 'snapshot'
>;

/** The observer of a replica, with the additional events of this layer. */
export interface WorkloadObserver<Machine = unknown> extends Observer {
  /** The replica and its machine now exist. `sessions` wraps the machine. */
  onStart?(replica: ServingReplica, machine: Machine, sessions: ServingSessions): void;
  /** A malformed message from a peer was dropped. */
  onMalformedPeerMessage?(from: string, fault: string): void;
  /** A client's request has arrived. */
  onRequest?(type: string): void;
  /** The request was answered, with an error code, or null for success. */
  onReply?(type: string, code: number | null, durationMs: number): void;
}

const amnesia =
  'WARNING: restarted with a store in memory, so term, vote and log are lost, and answers may be wrong';

/** The largest command as JSON, in bytes. It must fit into one line between nodes. */
const maxCommandBytes = 8 * 1024 * 1024;

/** The deepest nesting of a command. A message between nodes adds a few levels. */
const maxCommandDepth = maxJsonDepth - 15;

/** The format of commands and results in messages between nodes. */
export function workloadWireFormat<Command, Query, Result, Snapshot>(
  machine: MachineKit<Command, Query, Result, Snapshot>,
): WireFormat<SessionCommand<Command>, SessionResult<Result>> {
  return {
    parseCommand: (value) => parseSessionCommand(value, (inner) => machine.parseCommand(inner)),
    parseResult: (value) => parseSessionResult(value, (inner) => machine.parseResult(inner)),
  };
}

/** Makes `node` a node of the workload. Call this before `run`. */
export function serveWorkload<
  Command,
  Query,
  Result,
  Snapshot,
  Machine extends StateMachine<Command, Query, Result, Snapshot>,
>(
  node: MaelstromNode,
  workload: Workload<Command, Query, Result, Snapshot, Machine>,
  options: ServeOptions<Command, Query, Result, Machine>,
): void {
  checkOptionsOf<ServeOptions<Command, Query, Result, Machine>>(
    'serveWorkload',
    options,
    optionKinds,
  );
  const { clock = realClock, observer = {} } = options;
  const { requestTimeoutMs = defaultRequestTimeoutMs(workload.name) } = options;
  // A node with its own clock is simulated, so the real load does not matter.
  const cpuLoad = options.clock === undefined ? measureCpuLoad(clock) : () => 0;
  // If the time limit is longer than Maelstrom's, the clients are not Maelstrom's.
  const doClientsLeave = requestTimeoutMs < lastAnswerMs(workload.name);
  let isUnderMaelstrom = false;
  /** Null unless a late answer would silence the node. */
  let pauses: PauseWatch | null = null;
  const isTooLate = (tookMs: number): boolean =>
    doClientsLeave && tookMs > lastAnswerMs(workload.name, isUnderMaelstrom ? cpuLoad() : 0);
  let running: {
    readonly replica: Replica<Command, Query, Result>;
    readonly transport: PeerTransport<SessionCommand<Command>, SessionResult<Result>>;
    /** This node's copy of the machine. */
    readonly machine: Machine;
  } | null = null;
  const onMalformed = (from: string, fault: string): void =>
    observer.onMalformedPeerMessage?.(from, fault);

  node.onInit(async () => {
    isUnderMaelstrom =
      options.isUnderMaelstrom ?? (!options.createStore && findLauncher()?.kind === 'maelstrom');
    const kept = options.createStore ? null : await storeForRun(node, workload);
    const isRestarted = isRestartedByTest(node) || kept?.isFound === true;
    if (!isRestarted && options.warmUp) await options.warmUp();
    const store = kept?.store ?? options.createStore?.() ?? new MemoryStore();
    if (isRestarted && store instanceof MemoryStore) node.log(amnesia);
    const machine = workload.machine.create();
    // After a restart, a node must not use the same random numbers: see ReplicaOptions.
    const seed = kept?.isFound ? randomInt(2 ** 32) : options.seed + node.nodeIds.indexOf(node.id);
    const transport = createPeerTransport({
      cpuLoad,
      roundTripMs: () => medianRoundTrip(running?.replica) * (options.tickMs ?? defaultTickMs),
      node,
      clock,
      life: drawLife(createRandom(seed)),
      relaying: options.relaying ?? true,
      format: workloadWireFormat(workload.machine),
      deliver: (message) => running?.replica.receive(message),
      onLost: (peer) => running?.replica.notePeerLost(peer),
      onMalformed,
    });
    const sessions = withSessions(workload.machine, machine, options);
    const replica = await startReplica(node, seed, sessions, store, transport, options);
    running = { replica, transport, machine };
    if (isUnderMaelstrom && doClientsLeave && hasLeavingClients(workload.name)) {
      pauses = new PauseWatch(clock);
      node.onEnd(pauses.stop);
    }
    observer.onStart?.(replica, machine, sessions);
  });
  node.onEnd(() => running?.replica.stop());
  receivePeers(node, () => running?.transport ?? null, onMalformed);

  const answer = (
    request: RequestType<Command, Query, Result>,
    body: Body,
  ): Reply | Promise<Reply> => {
    const asked = request.toOperation(body);
    if (asked.kind === 'nothing') return asked.reply;
    if (running === null) throw new RpcError(errorCodes.temporarilyUnavailable, 'starting');
    const { replica, machine } = running;
    const toReply = (result: Result): Reply => request.toReply(result, body);
    if (asked.kind === 'ownQuery') return toReply(machine.query(asked.query));
    const bytes = asked.kind === 'command' ? weightWithinLimits(asked.command) : 0;
    return replica
      .submit(asked, requestTimeoutMs, bytes)
      .then((outcome) => outcomeReply(outcome, toReply));
  };
  const advise = createAdviser(workload.name, (line) => node.log(line));
  node.onUnknownType(advise);
  for (const [type, request] of Object.entries(workload.requests)) {
    node.handle(type, async (body, { isOlderThanInit }) => {
      // The node cannot tell for how long it was down.
      if (isOlderThanInit && pauses !== null) return undefined;
      const startMs = clock.now();
      const sentMs = pauses?.earliestSentMs() ?? startMs;
      const ended = (code: number | null): void =>
        observer.onReply?.(type, code, clock.now() - startMs);
      observer.onRequest?.(type);
      try {
        const reply = await answer(request, body);
        ended(reply.type === 'error' ? Number(reply['code']) : null);
        return isTooLate(clock.now() - sentMs) ? undefined : reply;
      } catch (error) {
        ended(error instanceof RpcError ? error.code : errorCodes.crash);
        throw error instanceof RpcError ? advise(error, body) : error;
      }
    });
  }
}

/** The median round trip to a leader's followers, in ticks; 0 for other nodes. */
function medianRoundTrip(replica: ServingReplica | undefined): number {
  const ticks = (replica?.status().peers ?? []).flatMap((peer) => peer.roundTripTicks ?? []);
  return ticks.sort((a, b) => a - b)[ticks.length >> 1] ?? 0;
}

function withSessions<C, Q, R, S, M extends StateMachine<C, Q, R, S>>(
  kit: MachineKit<C, Q, R, S, M>,
  machine: M,
  { wrapMachine = (inner) => inner, sessionLimits = {} }: ServeOptions<C, Q, R, M>,
): SessionMachine<C, Q, R> {
  const encoded = new EncodedSnapshots<C, Q, R, S>(machine, kit.snapshots);
  return new SessionMachine(wrapMachine(encoded), {
    sizeOf: (result) => kit.sizeOfResult(result),
    results: jsonFormat((value) => kit.parseResult(value)),
    limits: sessionLimits,
  });
}

async function startReplica<C, Q, R, M>(
  node: MaelstromNode,
  seed: number,
  machine: SessionMachine<C, Q, R>,
  store: ReplicaOptions<C, Q, R>['store'],
  transport: PeerTransport<SessionCommand<C>, SessionResult<R>>,
  options: ServeOptions<C, Q, R, M>,
): Promise<Replica<C, Q, R>> {
  const { clock = realClock, observer = {}, tickMs } = options;
  const { leaseReads = options.settings?.leaseReads ?? false } = options;
  return await Replica.start({
    id: asNodeId(node.id),
    membership: membershipOf(node.nodeIds.map(asNodeId)),
    seed,
    machine,
    sizeOf,
    store,
    transport,
    clock,
    observer,
    // A spread would give each node's settings a hidden class of their own.
    settings: Object.assign({}, settingsOf(node.nodeIds.length, options), { leaseReads }),
    readConsistency: leaseReads ? 'linearizableByLease' : 'linearizable',
    ...(tickMs === undefined ? {} : { tickMs }),
  }).catch((error: Error) => {
    // The store is damaged or cannot be read. The node cannot run without it.
    observer.onHalted?.(error.message, null);
    throw new RpcError(errorCodes.crash, error.message);
  });
}

/** Keeps fewer trailing entries if snapshots are frequent. Otherwise they would not be used. */
function settingsOf(
  size: number,
  options: Pick<ServeOptions<never, never, never, never>, 'settings' | 'snapshotEntries'>,
): Settings {
  const { settings = settingsForSize(defaultSettings, size), snapshotEntries = null } = options;
  if (snapshotEntries === null) return settings;
  const trailingEntries = Math.min(settings.trailingEntries, Math.floor(snapshotEntries / 10));
  return { ...settings, snapshotEntries, trailingEntries };
}

/** Refuses commands that the other nodes could not parse, before they get into the log. */
function weightWithinLimits(command: unknown): number {
  const bytes = sizeOf(command);
  if (bytes > maxCommandBytes) throw malformed(`${bytes} bytes are more than ${maxCommandBytes}`);
  // Each level needs two bytes.
  if (bytes > 2 * maxCommandDepth && isDeeperThan(maxCommandDepth, command as Json)) {
    throw malformed(`what is to be stored is nested more than ${maxCommandDepth} levels deep`);
  }
  return bytes;
}

function sizeOf(command: unknown): number {
  return Buffer.byteLength(stringifyJson(command));
}
