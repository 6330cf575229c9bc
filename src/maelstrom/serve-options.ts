/** The options of `serveWorkload`. */

import { randomInt } from 'node:crypto';
import { checkOptionTypes, type OptionKinds } from '../common/options.ts';
import type { SessionLimits } from '../machine/sessions.ts';
import type { LogStore } from '../persistence/log-store.ts';
import { defaultSettings, type Settings, settingsForSize } from '../raft/index.ts';
import type { Clock } from '../replica/clock.ts';
import type { Experiments, NodeFlags } from './node-flags.ts';
import type { WorkloadObserver } from './observer.ts';
import type { Logged } from './stored-workload.ts';

/** How a node runs a workload: its store, its time limits, and its observer. */
export interface ServeOptions<Command, Machine> {
  /**
   * The flags of `raft-node --help`, as in `process.argv.slice(2)`. They override the options below. For `--help` or an
   * invalid flag, the process prints a message and exits. The flags' environment variables apply even without `args`.
   */
  readonly args?: readonly string[];
  /**
   * Creates the log store. By default, a node uses temporary files, which survive when its process is killed. With a
   * `MemoryStore`, a restarted process refuses `init`. The command of each log entry is a batch of the workload's commands.
   */
  readonly createStore?: () => LogStore<Logged<Command>>;
  /**
   * The seed of the election timeouts, for the whole cluster. Each node derives its own seed from it. A simulation (custom
   * streams and a custom clock) has no other randomness, so there it must differ at each restart. Default: random.
   */
  readonly seed?: number;
  /**
   * The time limit for answering a request, if necessary with an error. Default: 950 ms for lin-kv and your own
   * workloads, and 4500 ms for Maelstrom's others. While a leader is working on the request, the 950 ms are extended to
   * 10 s for lin-kv, and to 4500 ms for your own workloads.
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
   * The number of entries between snapshots. At most a tenth as many stay in the log after a snapshot. By default,
   * `settings` applies unchanged.
   */
  readonly snapshotEntries?: number;
  /** The length of a tick, in milliseconds. */
  readonly tickMs?: number;
}

/** The options after the flags have overridden them. */
export interface MergedOptions<Command, Machine> extends ServeOptions<Command, Machine> {
  readonly seed: number;
  readonly dataDir: string | null;
  readonly isInMemory: boolean;
  readonly experiments: Experiments;
}

export function withFlags<Command, Machine>(
  options: ServeOptions<Command, Machine>,
  flags: NodeFlags,
): MergedOptions<Command, Machine> {
  const { leaseReads, requestTimeoutMs, snapshotEntries, experiments } = flags;
  const hasOwnStore = options.createStore !== undefined;
  return {
    ...options,
    ...(leaseReads && { leaseReads }),
    ...(requestTimeoutMs !== null && { requestTimeoutMs }),
    ...(snapshotEntries !== null && { snapshotEntries }),
    ...(!experiments.relaying && { relaying: false }),
    seed: flags.seed ?? options.seed ?? randomInt(2 ** 32),
    dataDir: hasOwnStore ? null : flags.dataDir,
    isInMemory: !hasOwnStore && flags.isInMemory,
    experiments,
  };
}

const optionKinds: OptionKinds<ServeOptions<never, never>> = {
  args: 'list',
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
};

/** @throws TypeError when an option is misspelt or has the wrong type */
export function checkServeOptions<Command, Machine>(options: ServeOptions<Command, Machine>): void {
  checkOptionTypes<ServeOptions<Command, Machine>>('serveWorkload', options, optionKinds);
}

/** Computes the Raft settings from the cluster size and the options. */
export function settingsOf(
  size: number,
  options: Partial<
    Pick<MergedOptions<never, never>, 'settings' | 'leaseReads' | 'snapshotEntries' | 'experiments'>
  >,
): Settings {
  const { snapshotEntries = null, experiments } = options;
  const base = options.settings ?? settingsForSize(defaultSettings, size);
  const settings = experiments === undefined ? base : withExperiments(base, experiments);
  const { leaseReads = settings.leaseReads ?? false } = options;
  if (snapshotEntries === null) return { ...settings, leaseReads };
  // Keep few entries after a snapshot. Otherwise lagging followers would never exercise snapshot transfer.
  const trailingEntries = Math.min(settings.trailingEntries, Math.floor(snapshotEntries / 10));
  return { ...settings, leaseReads, snapshotEntries, trailingEntries };
}

function withExperiments(settings: Settings, experiments: Experiments): Settings {
  const { preVote, checkQuorum, electionTicks: ticks } = experiments;
  return {
    ...settings,
    ...(!preVote && { preVote }),
    ...(!checkQuorum && { checkQuorum }),
    // The core adapts its timeout between `min` and half of `max`.
    ...(ticks !== null && {
      electionTimeoutTicks: { min: ticks, max: 2 * ticks },
      heartbeatTicks: Math.min(settings.heartbeatTicks, Math.ceil(ticks / 3)),
    }),
  };
}
