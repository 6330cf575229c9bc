/** Types, formats and `serveWorkload` specialized for lin-kv; see workloads/lin-kv.ts. */

import type { SnapshotFormat } from '../machine/encoded-snapshots.ts';
import type { KeyValueCommand, KeyValueMachine } from '../machine/key-value.ts';
import type { MaelstromNode } from './node.ts';
import type { ServeOptions } from './serve-options.ts';
import { serveWorkload } from './serve-workload.ts';
import type { Logged } from './stored-workload.ts';
import { workloadLogFormat } from './workload-store.ts';
import { linKv } from './workloads/lin-kv.ts';

export type LinKvOptions = ServeOptions<KeyValueCommand, KeyValueMachine>;

/** A batch of key-value commands with its client session, as stored in the Raft log. */
export type LoggedCommand = Logged<KeyValueCommand>;

/** Encodes and decodes lin-kv commands for the log store. */
export const loggedCommandFormat: SnapshotFormat<LoggedCommand> = workloadLogFormat(linKv.machine);

/** Makes `node` a lin-kv node. Call this before `run`. */
export function serveLinKv(node: MaelstromNode, options: LinKvOptions): void {
  serveWorkload(node, linKv, options);
}
