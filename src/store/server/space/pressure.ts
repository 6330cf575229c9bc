/**
 * Decides what a member does about one file system. Like the core of Raft, it is pure: disk-space.ts measures, and
 * carries the actions out. docs/internals/store-on-disk.md gives the reasons. All sizes are in bytes.
 */

import type { Thresholds } from '../../tuning/thresholds.ts';

export interface Measurements {
  readonly freeBytes: number;
  readonly reserveBytes: number;
  /** What the member has accepted, and must still write. */
  readonly debtBytes: number;
  /** The free bytes and the reserve, less the debts and what is promised to merges. */
  readonly availableBytes: number;
  /** All files but the reserve. */
  readonly ownBytes: number;
  readonly dataBytes: number;
  readonly largestTableBytes: number;
  /** What the end of all leases would write. Nobody can refuse that. */
  readonly leasedBytes: number;
  /** The mean size of a table's line in the manifest, which has its first and last key. */
  readonly boundsBytes: number;
  /** Old segments and replaced tables that only a new snapshot releases. */
  readonly releasableBytes: number;
  /** Changes that are in no table yet. They take less space there. */
  readonly unwrittenBytes: number;
  /** What has been written since the last thinning. */
  readonly dirtyBytes: number;
  readonly hasReplacedTables: boolean;
  readonly isThinning: boolean;
  /** The garbage of the last compaction. */
  readonly garbage: 'collecting' | 'collected' | 'thinned';
  /** Who stays behind: this member, or a follower that would have room for its tables without their garbage. */
  readonly behind: 'self' | 'follower' | null;
  readonly wasShort: boolean;
}

/** From `limited` on, writes get a price. From `tight` on, merges wait. From `short` on, there is no room for puts. */
export type Pressure = 'none' | 'limited' | 'tight' | 'short';

export type Action = 'deleteSetAside' | 'snapshot' | 'thin' | 'holdCollector';

/** The available space that each kind of work must leave. */
export type Floors = Readonly<
  Record<'merges' | 'puts' | 'deletions' | 'entries' | 'thinning' | 'tables', number>
>;

export interface Decision {
  readonly pressure: Pressure;
  /** All floors follow from it. */
  readonly marginBytes: number;
  readonly floors: Floors;
  /** The size of new segments, memtables and tables, unless their thresholds are lower. */
  readonly fileBytes: number;
  /** The size that the reserve should have. */
  readonly reserveBytes: number;
  readonly actions: Readonly<Record<Action, boolean>>;
}

export const nothingMeasured: Measurements = {
  freeBytes: 0,
  reserveBytes: 0,
  debtBytes: 0,
  availableBytes: 0,
  ownBytes: 0,
  dataBytes: 0,
  largestTableBytes: 0,
  leasedBytes: 0,
  boundsBytes: 0,
  releasableBytes: 0,
  unwrittenBytes: 0,
  dirtyBytes: 0,
  hasReplacedTables: false,
  isThinning: false,
  garbage: 'thinned',
  behind: null,
  wasShort: false,
};

export function decide(found: Measurements, thresholds: Thresholds): Decision {
  const { leastFileBytes, reserveBytes, plentyBytes } = thresholds;
  const { availableBytes, releasableBytes, hasReplacedTables, garbage } = found;
  const writableBytes = found.freeBytes + found.reserveBytes;
  const shareBytes = found.ownBytes + writableBytes;
  const fileBytes = Math.max(leastFileBytes, Math.min(shareBytes / 64, writableBytes / 8));
  const marginBytes = Math.min(reserveBytes, shareBytes / 8, found.dataBytes + 16 * leastFileBytes);
  // Thinning writes a table again before it deletes the old one.
  const stepBytes = Math.min(found.largestTableBytes, shareBytes / 3);
  const deletions = stepBytes + marginBytes / 3;
  // With very long keys, the next few tables enlarge each copy of the manifest by much.
  const keptBytes = found.leasedBytes + 32 * found.boundsBytes;
  // The gap between the two values keeps the alarm from coming and going.
  const puts = deletions + keptBytes + marginBytes * (found.wasShort ? 0.55 : 0.5);
  const floors = {
    merges: puts + marginBytes,
    puts,
    deletions,
    // A snapshot needs a new entry, so the space that it would release counts.
    entries: Math.max(0, stepBytes + marginBytes / 6 - releasableBytes),
    // The leader's tables replace this member's own.
    tables: marginBytes / 16,
    // Only one step at a time takes the last space.
    thinning: hasReplacedTables ? deletions : marginBytes / 16,
  };
  const pressure = pressureAt(availableBytes, floors, plentyBytes);

  const isLacking = found.behind === 'self' || availableBytes < puts + marginBytes / 2;
  const isUrgent = isLacking || found.behind === 'follower';
  const isTight = isUrgent || pressure === 'tight';
  const looseBytes = releasableBytes + found.unwrittenBytes;
  // Tombstones need space before they free any. So the collector takes turns with thinning.
  const isTurnOver = found.dirtyBytes > Math.max(leastFileBytes, (availableBytes - stepBytes) / 4);
  const isThinningDue = isTurnOver && (isUrgent || garbage === 'collecting');
  return {
    pressure,
    marginBytes,
    floors,
    fileBytes: Math.floor(fileBytes),
    reserveBytes: stepBytes + marginBytes + Math.min(found.debtBytes, reserveBytes),
    actions: {
      deleteSetAside: isLacking,
      snapshot:
        isUrgent || found.isThinning
          ? releasableBytes > 0 || looseBytes >= fileBytes / 4
          : looseBytes >= (isTight ? fileBytes : shareBytes / 16),
      thin: isTight && (isThinningDue || garbage === 'collected'),
      holdCollector:
        isTight && (isTurnOver || found.isThinning || availableBytes < floors.thinning),
    },
  };
}

function pressureAt(availableBytes: number, floors: Floors, plentyBytes: number): Pressure {
  if (availableBytes <= floors.puts) return 'short';
  if (availableBytes < floors.merges) return 'tight';
  return availableBytes < floors.merges + plentyBytes ? 'limited' : 'none';
}
