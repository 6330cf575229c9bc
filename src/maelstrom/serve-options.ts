/** The options of `serveWorkload`. */

import { checkOptionTypes, type OptionKinds } from '../common/options.ts';
import type { StateMachine } from '../machine/machine.ts';
import type { SessionLimits } from '../machine/sessions.ts';
import type { LogStore } from '../persistence/log-store.ts';
import { defaultSettings, type Settings, settingsForSize } from '../raft/index.ts';
import type { Clock } from '../replica/clock.ts';
import type { WorkloadObserver } from './observer.ts';
import type { Logged } from './stored-workload.ts';

/** How a node runs a workload: its store, its time limits, and its observer. */
export interface ServeOptions<Command, Query, Result, Machine> {
  /**
   * Creates the log store. By default, a node uses temporary files, which survive when its process is killed. With a
   * `MemoryStore`, a restarted process refuses `init`. The command of each log entry is a batch of the workload's commands.
   */
  readonly createStore?: () => LogStore<Logged<Command>>;
  /**
   * The seed of the election timeouts, for the whole cluster. Each node derives its own seed from it. A simulation (custom
   * streams and a custom clock) has no other randomness, so there it must differ at each restart.
   */
  readonly seed: number;
  /**
   * The time limit for answering a request, if necessary with an error. Default: for lin-kv and your
   * own workloads 950 ms, and up to 9 s as the latency grows; for Maelstrom's other workloads 4500 ms.
   */
  readonly requestTimeoutMs?: number;
  /**
   * Whether the node runs under Maelstrom, or `raftwright test`. If so, the node drops a reply when network delays, a
   * pause or a restart may make it arrive after the client has timed out. Default: detected automatically, or false if
   * `createStore` is set.
   */
  readonly isUnderMaelstrom?: boolean;
  readonly clock?: Clock;
  readonly observer?: WorkloadObserver<Machine>;
  /** The Raft settings. Default: `defaultSettings`, with longer timeouts in clusters of more than seven nodes. */
  readonly settings?: Settings;
  /** Whether the leader serves reads under its lease. Overrides `settings.leaseReads`. */
  readonly leaseReads?: boolean;
  /** Whether messages are relayed around broken links. Must be the same on all nodes. Default: true. */
  readonly relaying?: boolean;
  /** Limits on the client sessions that deduplicate commands. Must be the same on all nodes. */
  readonly sessionLimits?: Partial<SessionLimits>;
  /**
   * The number of entries between snapshots. At most a tenth as many stay in the log after a snapshot. If null,
   * `settings` applies unchanged.
   */
  readonly snapshotEntries?: number | null;
  /** The length of a tick, in milliseconds. */
  readonly tickMs?: number;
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
  wrapMachine: 'function',
};

/** @throws TypeError when an option is misspelt or has the wrong type */
export function checkServeOptions<C, Q, R, M>(options: ServeOptions<C, Q, R, M>): void {
  checkOptionTypes<ServeOptions<C, Q, R, M>>('serveWorkload', options, optionKinds);
}

/** Computes the Raft settings from the cluster size and the options. */
export function settingsOf(
  size: number,
  options: Pick<
    ServeOptions<never, never, never, never>,
    'settings' | 'leaseReads' | 'snapshotEntries'
  >,
): Settings {
  const { settings = settingsForSize(defaultSettings, size), snapshotEntries = null } = options;
  const { leaseReads = settings.leaseReads ?? false } = options;
  if (snapshotEntries === null) return { ...settings, leaseReads };
  // Keep few entries after a snapshot. Otherwise lagging followers would never exercise snapshot transfer.
  const trailingEntries = Math.min(settings.trailingEntries, Math.floor(snapshotEntries / 10));
  return { ...settings, leaseReads, snapshotEntries, trailingEntries };
}
