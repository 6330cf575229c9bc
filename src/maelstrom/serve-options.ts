/** The options of `serveWorkload`. */

import { checkOptionsOf, type OptionKinds } from '../common/options.ts';
import type { StateMachine } from '../machine/machine.ts';
import type { SessionLimits } from '../machine/sessions.ts';
import { defaultSettings, type Settings, settingsForSize } from '../raft/index.ts';
import type { Clock, ReplicaOptions } from '../replica/index.ts';
import type { WorkloadObserver } from './observer.ts';

/** How a node runs a workload: its store, its time limits, and its observer. */
export interface ServeOptions<Command, Query, Result, Machine> {
  /** Default: in a test, files that survive a kill and are removed after the run; otherwise memory. */
  readonly createStore?: () => ReplicaOptions<Command, Query, Result>['store'];
  /** The seed of the cluster. Each node derives its own seed from it. */
  readonly seed: number;
  /**
   * The time limit for answering a request, if necessary with an error. Default: for lin-kv and your
   * own workloads 950 ms, and up to 9 s as the latency grows; for Maelstrom's other workloads 4500 ms.
   */
  readonly requestTimeoutMs?: number;
  /**
   * Whether Maelstrom runs on this machine. If so, the node drops answers that may be too late because of network
   * delays, a pause or a restart. Default: detected without `createStore`, and false with it.
   */
  readonly isUnderMaelstrom?: boolean;
  readonly clock?: Clock;
  readonly observer?: WorkloadObserver<Machine>;
  /** The settings of the core. Default: defaultSettings, with longer timeouts beyond seven nodes. */
  readonly settings?: Settings;
  /** Whether reads use leases: see Settings.leaseReads, which this sets. */
  readonly leaseReads?: boolean;
  /** Whether messages are relayed around broken links. Must be the same on all nodes. Default: true. */
  readonly relaying?: boolean;
  /** Must be the same on all nodes. */
  readonly sessionLimits?: Partial<SessionLimits>;
  /** Replaces `settings.snapshotEntries`, and keeps a tenth as trailing entries. Null: no change. */
  readonly snapshotEntries?: number | null;
  /** The length of a tick, in milliseconds. */
  readonly tickMs?: number;
  /** Runs before the reply to `init`. Skipped after a restart, because clients are already waiting. */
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

/** @throws TypeError when an option is misspelt or has the wrong type */
export function checkServeOptions<C, Q, R, M>(options: ServeOptions<C, Q, R, M>): void {
  checkOptionsOf<ServeOptions<C, Q, R, M>>('serveWorkload', options, optionKinds);
}

/** The core's settings for a cluster of this size. */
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
  // With more trailing entries, no follower would ever need one of these frequent snapshots.
  const trailingEntries = Math.min(settings.trailingEntries, Math.floor(snapshotEntries / 10));
  return { ...settings, leaseReads, snapshotEntries, trailingEntries };
}
