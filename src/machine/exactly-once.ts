/** Adapts a state machine for use in a replica, by adding snapshot serialization and client sessions. */

import { EncodedSnapshots, type SnapshotFormat } from './encoded-snapshots.ts';
import type { StateMachine } from './machine.ts';
import { SessionMachine, type SessionOptions } from './sessions.ts';

/** The options of `exactlyOnce`. */
export interface ExactlyOnceOptions<Result, Snapshot> extends SessionOptions<Result> {
  /** Converts the machine's snapshots to bytes. */
  readonly snapshots: SnapshotFormat<Snapshot>;
}

/** Wraps `machine` with sessions, so that a retried command takes effect only once. */
export function exactlyOnce<Command, Query, Result, Snapshot>(
  machine: StateMachine<Command, Query, Result, Snapshot>,
  options: ExactlyOnceOptions<Result, Snapshot>,
): SessionMachine<Command, Query, Result> {
  return new SessionMachine(new EncodedSnapshots(machine, options.snapshots), options);
}
