/** One step in the repair of a store, and the data that it loses. */

import type { HardState } from '../raft/index.ts';
import type { DiskReading } from './disk.ts';
import type { Examination } from './examine.ts';
import type { Identity } from './identity.ts';
import type { Range } from './later-records.ts';
import type { SnapshotReference } from './log-record.ts';
import type { Change } from './planned-disk.ts';

export interface RepairStep {
  readonly kind: 'identity' | 'afterEnd' | 'oldSegments' | 'withoutSnapshot' | 'cut';
  /** The changes, in the order in which they are applied. An interrupted repair can be run again. */
  readonly changes: readonly Change[];
  /** Null when nothing is lost. */
  readonly loss: Loss | null;
}

export interface Loss {
  /** The position at which the log is truncated. */
  readonly segment: number;
  readonly offset: number;
  /** The last record and the last entry that are kept, in the log or the snapshot; 0 for none. */
  readonly lastNumber: number;
  readonly lastIndex: number;
  /** The readable entries after the corruption, which are lost too. */
  readonly entries: Range | null;
  /** The term and vote with which the node will start. */
  readonly hardState: HardState;
  /** True if `hardState` is certainly the latest, because no lost record can contain a newer term or vote. */
  readonly isTermKnown: boolean;
  /** The snapshot that is used because it contains more than the rest of the log. */
  readonly snapshot: SnapshotReference | null;
}

/** The information from which a step is planned. */
export interface RepairContext {
  readonly disk: DiskReading;
  readonly examination: Examination;
  readonly identity: Identity;
}

/** The parts, followed by zeros up to a length. */
export function zeroPadded(parts: readonly Uint8Array[], length: number): Buffer {
  const bytes = Buffer.concat(parts);
  return Buffer.concat([bytes, Buffer.alloc(Math.max(0, length - bytes.length))]);
}

export function changesOf(repairSteps: readonly RepairStep[]): readonly Change[] {
  return repairSteps.flatMap(({ changes }) => changes);
}
