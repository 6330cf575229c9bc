/**
 * Decides how a member responds to disk pressure on one file system. Like the Raft core, this code is pure:
 * disk-space.ts takes the measurements and executes the actions. See docs/internals/store-on-disk.md for the design.
 * All sizes are in bytes.
 *
 * In names, "thinning" is space-reclaiming compaction, which rewrites one SSTable at a time without its garbage.
 */

import type { Thresholds } from '../../tuning/thresholds.ts';

export interface Measurements {
  readonly freeBytes: number;
  readonly reserveBytes: number;
  /** The bytes that the member has accepted and must still write. */
  readonly debtBytes: number;
  /** The free bytes and the reserve, minus `debtBytes` and the space reserved for merges. */
  readonly availableBytes: number;
  /** The size of the member's files, without the reserve. */
  readonly ownBytes: number;
  readonly dataBytes: number;
  readonly largestTableBytes: number;
  /** The bytes that the expiry of all leases would write. An expiry cannot be refused. */
  readonly leasedBytes: number;
  /** The mean size of a table's line in the manifest, which has its first and last key. */
  readonly boundsBytes: number;
  /** Old segments and replaced tables that only a new snapshot releases. */
  readonly releasableBytes: number;
  /** Changes that are not flushed yet. They take less space in a table. */
  readonly unwrittenBytes: number;
  /** The bytes written since the last space-reclaiming compaction. */
  readonly dirtyBytes: number;
  readonly hasReplacedTables: boolean;
  readonly isThinning: boolean;
  /** The state of the last compaction's garbage. */
  readonly garbage: 'collecting' | 'collected' | 'thinned';
  /**
   * The member that lags for lack of space: this member, or a follower that would have room for this member's tables
   * without their garbage.
   */
  readonly behind: 'self' | 'follower' | null;
  readonly wasShort: boolean;
  /** The space left under a limit that the file system does not report. Infinite if no limit is known. */
  readonly allowedBytes: number;
  /** The time since a file has last grown, and since the file system has last refused a call. */
  readonly idleMs: number;
  readonly sinceRefusalMs: number;
}

/**
 * The levels of disk pressure. Each includes the effects of the previous ones:
 *
 * - `limited`: space is estimated and reserved for each write.
 * - `tight`: table merges are postponed.
 * - `short`: there is no space for puts.
 */
export type Pressure = 'none' | 'limited' | 'tight' | 'short';

export type Action = 'deleteSetAside' | 'snapshot' | 'thin' | 'holdCollector';

/** For each kind of work, the space that must remain available after it. */
export type Floors = Readonly<
  Record<'merges' | 'puts' | 'deletions' | 'entries' | 'thinning' | 'tables', number>
>;

export interface Decision {
  readonly pressure: Pressure;
  /** The safety margin, from which all floors are derived. */
  readonly marginBytes: number;
  readonly floors: Floors;
  /** The size of new segments, memtables and tables, unless their thresholds are lower. */
  readonly fileBytes: number;
  /** The space that the reserve leaves free, for small files and for rounding to whole blocks. */
  readonly cushionBytes: number;
  /** The next change to the reserve. A number is the size of a new piece. */
  readonly reserve: number | 'shrink' | 'keep';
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
  allowedBytes: Number.POSITIVE_INFINITY,
  idleMs: 0,
  sinceRefusalMs: Number.POSITIVE_INFINITY,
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
  // The gap between the two values keeps the alarm from flapping.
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
  const cushionBytes = 4 * leastFileBytes + marginBytes / 16;
  const sizes = { marginBytes, floors, fileBytes: Math.floor(fileBytes), cushionBytes };
  const wantedBytes = stepBytes + marginBytes + Math.min(found.debtBytes, reserveBytes);
  return {
    ...sizes,
    pressure,
    reserve: stepOfReserve(found, wantedBytes, sizes, thresholds),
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

/**
 * The space for puts that a quorum must have before the leader transfers leadership. It is well above the leader's own,
 * so that leadership does not flap between similar disks. Undefined while a large request still fits on the leader.
 */
export function successorBytes(
  leader: Readonly<{ putBytes: number; reserveBytes: number; isFreeing: boolean }>,
  thresholds: Thresholds,
): number | undefined {
  const { putBytes, reserveBytes, isFreeing } = leader;
  if (putBytes > thresholds.reserveBytes / 8) return undefined;
  return Math.max(putBytes, 4 * putBytes) + (isFreeing ? reserveBytes : reserveBytes / 4);
}

function stepOfReserve(
  found: Measurements,
  wantedBytes: number,
  { floors, fileBytes, cushionBytes }: Pick<Decision, 'floors' | 'fileBytes' | 'cushionBytes'>,
  { leastFileBytes, spaceLookMs, spaceWaitMs }: Thresholds,
): Decision['reserve'] {
  const { reserveBytes, freeBytes, allowedBytes } = found;
  const hasLimit = Number.isFinite(allowedBytes);
  const isIdle = found.idleMs >= 5 * spaceLookMs;
  if (isIdle && !hasLimit && reserveBytes > 1.5 * wantedBytes) return 'shrink';
  if (found.sinceRefusalMs < spaceWaitMs) return 'keep';
  const bytes = Math.floor(Math.max(leastFileBytes, Math.min(wantedBytes / 16, fileBytes / 2)));
  const isDue = reserveBytes < wantedBytes && freeBytes >= bytes + 2 * cushionBytes;
  // Only a write can show whether a hidden limit was raised. That write competes with others,
  // so a busy member tries only once it refuses puts.
  const floorBytes = isIdle ? floors.merges : floors.puts;
  const isProbe = allowedBytes < 0 || (hasLimit && found.availableBytes < floorBytes);
  return isDue || isProbe ? bytes : 'keep';
}

function pressureAt(availableBytes: number, floors: Floors, plentyBytes: number): Pressure {
  if (availableBytes <= floors.puts) return 'short';
  if (availableBytes < floors.merges) return 'tight';
  return availableBytes < floors.merges + plentyBytes ? 'limited' : 'none';
}
