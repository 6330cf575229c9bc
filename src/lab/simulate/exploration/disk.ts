/** The content of a node's disk that survives a crash. */

import type { SnapshotPart } from '../../../persistence/log-store.ts';
import type { Effect, Entry, HardState, LogIndex, SnapshotMeta } from '../../../raft/index.ts';
import { DrivenDisk } from '../scenario/driver.ts';

export type Persist = Extract<Effect<number>, { kind: 'persist' }>;

export interface Disk {
  readonly hardState: HardState;
  readonly snapshot: SnapshotMeta | null;
  readonly entries: readonly Entry<number>[];
}

/** A placeholder for snapshot data, which explored states do not store. */
export const noBytes = [] as unknown as Uint8Array;

/** A mutable copy of a node's disk, used while the node executes one step. */
export class MutableDisk extends DrivenDisk<number> {
  constructor({ hardState, snapshot, entries }: Disk, writes: readonly Persist[]) {
    super();
    this.hardState = hardState;
    this.snapshot = snapshot && { meta: snapshot, data: noBytes };
    this.entries = [...entries];
    this.pending.push(...writes);
  }

  get contents(): Disk {
    const { hardState, snapshot, entries } = this;
    return { hardState, snapshot: snapshot?.meta ?? null, entries };
  }

  /** Every snapshot has two chunks of one byte each. */
  override readSnapshot(index: LogIndex, offset: number): SnapshotPart | null {
    if (this.snapshot?.meta.index !== index) return null;
    return { data: new Uint8Array(1), isLast: offset >= 1 };
  }
}

export function lastIndexOnDisk(disk: Disk): number {
  return disk.entries.at(-1)?.index ?? disk.snapshot?.index ?? 0;
}
