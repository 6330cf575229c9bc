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
   * The member that lags for lack of space: this member, or a follower that would have space for this member's tables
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

// The constants below are heuristics. Safety does not depend on them, because a write that finds no space waits.
// A member's "share" of the file system is its own files plus its "writable" space: the free space and the reserve.

/** New files shrink on a small or nearly full disk, so that space is allocated and freed in small steps. */
const fileSize = {
  /** At least this many files fit in the member's share. */
  shareDivisor: 64,
  /** At least this many more files fit in the writable space. */
  writableDivisor: 8,
} as const;

/** Caps on the safety margin, so that it stays in proportion on a small disk and for a small database. */
const marginCap = {
  /** The margin is at most 1/8 of the member's share. */
  shareDivisor: 8,
  /** The margin exceeds the data by at most this many minimum-size files: 1 MiB by default. */
  extraFiles: 16,
} as const;

/** The space kept for rewriting the largest table is capped at 1/3 of the share, in case that table is very large. */
const rewriteShareDivisor = 3;

/** Very long keys inflate every copy of the manifest, so puts leave space for this many more manifest lines. */
const spareManifestLines = 32;

/**
 * Each floor includes the margin divided by one of these. A larger divisor gives a lower floor, so as the disk fills,
 * work stops in the order listed, after merges and puts.
 */
const floorMarginDivisor = {
  deletions: 3,
  /** Below the floor for deletions, so that a follower can still append the deletions that the cluster admitted. */
  entries: 6,
  /** Work that frees space when it completes: rewriting a table, or replacing all tables with the leader's. */
  reclaiming: 16,
} as const;

/**
 * The fraction of the margin that puts leave for deletions. Puts resume at a higher value than the one at which they
 * stop. This hysteresis keeps the NOSPACE alarm from flapping.
 */
const putMarginFraction = { stop: 0.5, resume: 0.55 } as const;

/** Freeing space becomes urgent this fraction of the margin above the floor for puts, before any put is rejected. */
const urgentMarginFraction = 0.5;

/** In each turn, the garbage collector's tombstones may fill 1/4 of the space that a table rewrite does not need. */
const collectorTurnDivisor = 4;

/** `Decision.cushionBytes` is the size of four minimum-size files, plus 1/16 of the margin. */
const cushion = { files: 4, marginDivisor: 16 } as const;

/** How much releasable or unflushed data justifies an early snapshot. Under `tight` pressure, one file's worth does. */
const snapshotTrigger = {
  /** When space is needed urgently, 1/4 of a file is enough. */
  urgentFileDivisor: 4,
  /** Below `tight` pressure, it takes 1/16 of the member's share. */
  relaxedShareDivisor: 16,
} as const;

/** Computes the pressure level, the floors and the next actions for one file system. */
export function decide(measured: Measurements, thresholds: Thresholds): Decision {
  const { leastFileBytes, reserveBytes, plentyBytes } = thresholds;
  const { availableBytes, releasableBytes, hasReplacedTables, garbage } = measured;
  const writableBytes = measured.freeBytes + measured.reserveBytes;
  const shareBytes = measured.ownBytes + writableBytes;
  const fileBytes = Math.max(
    leastFileBytes,
    Math.min(shareBytes / fileSize.shareDivisor, writableBytes / fileSize.writableDivisor),
  );
  const marginBytes = Math.min(
    reserveBytes,
    shareBytes / marginCap.shareDivisor,
    measured.dataBytes + marginCap.extraFiles * leastFileBytes,
  );
  // Space-reclaiming compaction writes the new table before it deletes the old one.
  const rewriteBytes = Math.min(measured.largestTableBytes, shareBytes / rewriteShareDivisor);
  const deletions = rewriteBytes + marginBytes / floorMarginDivisor.deletions;
  const keptBytes = measured.leasedBytes + spareManifestLines * measured.boundsBytes;
  const putFraction = measured.wasShort ? putMarginFraction.resume : putMarginFraction.stop;
  const puts = deletions + keptBytes + marginBytes * putFraction;
  const floors = {
    merges: puts + marginBytes,
    puts,
    deletions,
    // A snapshot needs a new entry, so the space that the snapshot would release counts as available.
    entries: Math.max(0, rewriteBytes + marginBytes / floorMarginDivisor.entries - releasableBytes),
    tables: marginBytes / floorMarginDivisor.reclaiming,
    // A rewrite may use the last free space only after previously replaced tables have been deleted.
    thinning: hasReplacedTables ? deletions : marginBytes / floorMarginDivisor.reclaiming,
  };
  const pressure = pressureAt(availableBytes, floors, plentyBytes);

  const isLacking =
    measured.behind === 'self' || availableBytes < puts + marginBytes * urgentMarginFraction;
  const isUrgent = isLacking || measured.behind === 'follower';
  const isTight = isUrgent || pressure === 'tight';
  const reclaimableBytes = releasableBytes + measured.unwrittenBytes;
  // Tombstones need space before they free any, so garbage collection alternates with table rewrites.
  const isTurnOver =
    measured.dirtyBytes >
    Math.max(leastFileBytes, (availableBytes - rewriteBytes) / collectorTurnDivisor);
  const isThinningDue = isTurnOver && (isUrgent || garbage === 'collecting');
  const cushionBytes = cushion.files * leastFileBytes + marginBytes / cushion.marginDivisor;
  const sizes = { marginBytes, floors, fileBytes: Math.floor(fileBytes), cushionBytes };
  const wantedBytes = rewriteBytes + marginBytes + Math.min(measured.debtBytes, reserveBytes);
  return {
    ...sizes,
    pressure,
    reserve: nextReserveStep(measured, wantedBytes, sizes, thresholds),
    actions: {
      deleteSetAside: isLacking,
      snapshot:
        isUrgent || measured.isThinning
          ? releasableBytes > 0 || reclaimableBytes >= fileBytes / snapshotTrigger.urgentFileDivisor
          : reclaimableBytes >=
            (isTight ? fileBytes : shareBytes / snapshotTrigger.relaxedShareDivisor),
      thin: isTight && (isThinningDue || garbage === 'collected'),
      holdCollector:
        isTight && (isTurnOver || measured.isThinning || availableBytes < floors.thinning),
    },
  };
}

const leaderTransfer = {
  /** The leader stays while its space for puts exceeds 1/8 of the maximum margin: 8 MiB by default. */
  ampleMarginDivisor: 8,
  /** A successor needs this many times the leader's space for puts. */
  spaceFactor: 4,
  /** A successor also needs 1/4 of the leader's margin, or all of it while the leader is still freeing space. */
  extraMarginDivisor: 4,
} as const;

/**
 * The space for puts that a quorum must have before the leader transfers leadership. It is well above the leader's own,
 * so that leadership does not flap between similar disks. Undefined while a large request still fits on the leader.
 */
export function successorBytes(
  leader: Readonly<{ putBytes: number; reserveBytes: number; isFreeing: boolean }>,
  thresholds: Thresholds,
): number | undefined {
  const { putBytes, reserveBytes, isFreeing } = leader;
  const { ampleMarginDivisor, spaceFactor, extraMarginDivisor } = leaderTransfer;
  if (putBytes > thresholds.reserveBytes / ampleMarginDivisor) return undefined;
  return (
    Math.max(putBytes, spaceFactor * putBytes) +
    (isFreeing ? reserveBytes : reserveBytes / extraMarginDivisor)
  );
}

const reserveTuning = {
  /** The member counts as idle when no file has grown for this many poll intervals. */
  idlePolls: 5,
  /** The reserve shrinks only above this multiple of its target size, so that it does not oscillate. */
  shrinkFactor: 1.5,
  /** A piece is at most 1/16 of the target size, so that the reserve can be released gradually. */
  pieceTargetDivisor: 16,
  /** A piece is also at most half the size of a new file. */
  pieceFileDivisor: 2,
  /** A new piece must leave this many cushions free, because pieces are released again below one cushion. */
  freeCushions: 2,
} as const;

function nextReserveStep(
  measured: Measurements,
  wantedBytes: number,
  { floors, fileBytes, cushionBytes }: Pick<Decision, 'floors' | 'fileBytes' | 'cushionBytes'>,
  { leastFileBytes, spaceLookMs, spaceWaitMs }: Thresholds,
): Decision['reserve'] {
  const { reserveBytes, freeBytes, allowedBytes } = measured;
  const { idlePolls, shrinkFactor, pieceTargetDivisor, pieceFileDivisor, freeCushions } =
    reserveTuning;
  const hasLimit = Number.isFinite(allowedBytes);
  const isIdle = measured.idleMs >= idlePolls * spaceLookMs;
  if (isIdle && !hasLimit && reserveBytes > shrinkFactor * wantedBytes) return 'shrink';
  if (measured.sinceRefusalMs < spaceWaitMs) return 'keep';
  const pieceBytes = Math.min(wantedBytes / pieceTargetDivisor, fileBytes / pieceFileDivisor);
  const bytes = Math.floor(Math.max(leastFileBytes, pieceBytes));
  const isDue = reserveBytes < wantedBytes && freeBytes >= bytes + freeCushions * cushionBytes;
  // Only a write can show whether a hidden limit was raised. That write competes with others,
  // so a busy member tries only once it refuses puts.
  const floorBytes = isIdle ? floors.merges : floors.puts;
  const isProbe = allowedBytes < 0 || (hasLimit && measured.availableBytes < floorBytes);
  return isDue || isProbe ? bytes : 'keep';
}

function pressureAt(availableBytes: number, floors: Floors, plentyBytes: number): Pressure {
  if (availableBytes <= floors.puts) return 'short';
  if (availableBytes < floors.merges) return 'tight';
  return availableBytes < floors.merges + plentyBytes ? 'limited' : 'none';
}
