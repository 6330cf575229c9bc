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
  /** The size of the ballast file that would be deleted next. */
  readonly oldestBallastBytes: number;
  /** The bytes that the member has accepted and must still write. */
  readonly debtBytes: number;
  /** The free space plus the ballast files, minus `debtBytes` and the space reserved for merges. */
  readonly availableBytes: number;
  /** The size of the member's files, without the ballast files that reserve space. */
  readonly ownBytes: number;
  readonly dataBytes: number;
  readonly largestTableBytes: number;
  /** The bytes that the expiry of all leases would write. An expiry cannot be refused. */
  readonly leasedBytes: number;
  /** The mean size of a table's line in the manifest. Each line contains the table's first and last key. */
  readonly boundsBytes: number;
  /** The size of the old WAL segments and replaced SSTables that a new snapshot would allow to be deleted. */
  readonly releasableBytes: number;
  /** The size of the unflushed changes, which shrink when they are written to an SSTable. */
  readonly unwrittenBytes: number;
  /** The bytes written since the last space-reclaiming compaction. */
  readonly dirtyBytes: number;
  readonly hasReplacedTables: boolean;
  readonly isReclaiming: boolean;
  /**
   * How far the last compaction's garbage has been removed. `thinned` means that the SSTables were rewritten without
   * it.
   */
  readonly garbage: 'collecting' | 'collected' | 'thinned';
  /**
   * Which member cannot catch up for lack of disk space, if any. `follower` means that a follower could install this
   * leader's SSTables if their garbage were removed.
   */
  readonly behind: 'self' | 'follower' | null;
  readonly wasShort: boolean;
  /** The space left under a limit that the file system does not report. Infinite if no limit is known. */
  readonly allowedBytes: number;
  /** The time since a file last grew. `sinceRefusalMs` is the time since the last disk-full error. */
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

export type Action = 'deleteQuarantined' | 'snapshot' | 'reclaimSpace' | 'holdCollector';

/** For each kind of work, the space that must remain available after it. */
export type Floors = Readonly<
  Record<'merges' | 'puts' | 'deletions' | 'entries' | 'thinning' | 'tables', number>
>;

export interface Decision {
  readonly pressure: Pressure;
  /** The safety margin, from which the free space thresholds in `floors` are derived. */
  readonly marginBytes: number;
  readonly floors: Floors;
  /** The size of new segments, memtables and tables, unless `Thresholds` sets a smaller size. */
  readonly fileBytes: number;
  /** The space that the ballast files leave free, for small files and for rounding to whole blocks. */
  readonly cushionBytes: number;
  /** The next change to the ballast files that reserve disk space. A number is the size of a file to add. */
  readonly reserve: number | 'shrink' | 'keep';
  readonly actions: Readonly<Record<Action, boolean>>;
}

export const emptyMeasurements: Measurements = {
  freeBytes: 0,
  reserveBytes: 0,
  oldestBallastBytes: 0,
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
  isReclaiming: false,
  garbage: 'thinned',
  behind: null,
  wasShort: false,
  allowedBytes: Number.POSITIVE_INFINITY,
  idleMs: 0,
  sinceRefusalMs: Number.POSITIVE_INFINITY,
};

// The constants below are heuristics. Safety does not depend on them, because a write that finds no space waits.
// A member's "share" of the file system is its own files plus its "writable" space: the free space and the reserve.

/** On a small or nearly full disk, new files are made smaller, so that space is allocated and freed in small steps. */
const fileSize = {
  /** At least this many files fit in the member's share of the disk (its own files plus free and reserved space). */
  shareDivisor: 64,
  /** At least this many more files fit in the free and reserved space. */
  writableDivisor: 8,
} as const;

/** Caps on the safety margin, so that it stays in proportion on a small disk and for a small database. */
const marginCap = {
  /** The safety margin is at most 1/8 of the disk space that the member uses or could use. */
  shareDivisor: 8,
  /** The safety margin is at most the data size plus this many minimum-size files (an extra 1 MiB by default). */
  extraFiles: 16,
} as const;

/**
 * The space kept free for rewriting the largest SSTable is capped at 1/3 of the space that the member uses or could
 * use.
 */
const rewriteShareDivisor = 3;

/** Very long keys inflate every copy of the manifest, so puts leave space for this many more manifest lines. */
const extraManifestLines = 32;

/**
 * Each kind of work stops at a free space threshold (its floor), which includes the safety margin divided by one of
 * these. As the disk fills, merges and puts stop first, and then the other work in the order listed.
 */
const floorMarginDivisor = {
  deletions: 3,
  /**
   * Log appends stop later than deletions, so that a follower can still append the deletions that the cluster accepted.
   */
  entries: 6,
  /** Work that frees space when it completes: rewriting a table, or replacing all tables with the leader's. */
  reclaiming: 16,
} as const;

/**
 * The fraction of the margin that puts leave for deletions. Puts resume at a higher value than the one at which they
 * stop. This hysteresis keeps the NOSPACE alarm from flapping.
 */
const putMarginFraction = { stop: 0.5, resume: 0.55 } as const;

/** Freeing space becomes urgent when the space left for puts falls below this fraction of the safety margin. */
const urgentMarginFraction = 0.5;

/** Garbage collection may fill 1/4 of the spare disk space with tombstones before it waits for an SSTable rewrite. */
const collectorTurnDivisor = 4;

/** `Decision.cushionBytes` is the size of four minimum-size files, plus 1/16 of the margin. */
const cushion = { files: 4, marginDivisor: 16 } as const;

/**
 * How much space a snapshot must free to be taken early. Under `tight` disk pressure, the size of one file is enough.
 */
const snapshotTrigger = {
  /** When space is needed urgently, take a snapshot if it frees 1/4 of the size of a new file. */
  urgentFileDivisor: 4,
  /** Under mild disk pressure, take a snapshot if it frees 1/16 of the space that the member uses or could use. */
  relaxedShareDivisor: 16,
} as const;

/** Computes the pressure level, the free space thresholds and the next actions for one file system. */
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
  const overheadBytes = measured.leasedBytes + extraManifestLines * measured.boundsBytes;
  const putFraction = measured.wasShort ? putMarginFraction.resume : putMarginFraction.stop;
  const puts = deletions + overheadBytes + marginBytes * putFraction;
  const floors = {
    merges: puts + marginBytes,
    puts,
    deletions,
    // Log appends may use the space that a snapshot would free, because taking that snapshot requires a new log entry.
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
  const isReclaimDue = isTurnOver && (isUrgent || garbage === 'collecting');
  const cushionBytes = cushion.files * leastFileBytes + marginBytes / cushion.marginDivisor;
  const sizes = { marginBytes, floors, fileBytes: Math.floor(fileBytes), cushionBytes };
  const targetBytes = rewriteBytes + marginBytes + Math.min(measured.debtBytes, reserveBytes);
  return {
    ...sizes,
    pressure,
    reserve: nextReserveStep(measured, targetBytes, sizes, thresholds),
    actions: {
      deleteQuarantined: isLacking,
      snapshot:
        isUrgent || measured.isReclaiming
          ? releasableBytes > 0 || reclaimableBytes >= fileBytes / snapshotTrigger.urgentFileDivisor
          : reclaimableBytes >=
            (isTight ? fileBytes : shareBytes / snapshotTrigger.relaxedShareDivisor),
      reclaimSpace: isTight && (isReclaimDue || garbage === 'collected'),
      holdCollector:
        isTight && (isTurnOver || measured.isReclaiming || availableBytes < floors.thinning),
    },
  };
}

const leaderTransfer = {
  /**
   * Leadership is not transferred while the leader's space for puts exceeds 1/8 of the maximum safety margin (8 MiB by
   * default).
   */
  ampleMarginDivisor: 8,
  /** The new leader must have this many times as much disk space for puts as the current leader. */
  spaceFactor: 4,
  /**
   * The new leader also needs extra space: 1/4 of the current leader's safety margin, or the whole margin while the
   * current leader is still freeing space.
   */
  extraMarginDivisor: 4,
} as const;

/**
 * How much space for puts a quorum must have before the leader transfers leadership. This is well above the leader's
 * own space, so that leadership does not flap between members with similar disks. Undefined while the leader still has
 * space for a large request.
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
  /** Ballast files are deleted only when their total exceeds this multiple of the target size, to avoid oscillation. */
  shrinkFactor: 1.5,
  /** A ballast file is at most 1/16 of the target total, so that reserved space can be released gradually. */
  pieceTargetDivisor: 16,
  /** A ballast file is also at most half of `Decision.fileBytes`. */
  pieceFileDivisor: 2,
  /**
   * A ballast file is added only if the remaining free space is at least this multiple of `cushionBytes`. That is
   * because ballast files are deleted when the free space falls below `cushionBytes`.
   */
  freeCushions: 2,
} as const;

function nextReserveStep(
  measured: Measurements,
  targetBytes: number,
  { floors, fileBytes, cushionBytes }: Pick<Decision, 'floors' | 'fileBytes' | 'cushionBytes'>,
  { leastFileBytes, spaceLookMs, spaceWaitMs }: Thresholds,
): Decision['reserve'] {
  const { reserveBytes, freeBytes, allowedBytes } = measured;
  const {
    idlePolls,
    shrinkFactor,
    pieceTargetDivisor: ballastTargetDivisor,
    pieceFileDivisor: ballastFileDivisor,
    freeCushions,
  } = reserveTuning;
  const hasLimit = Number.isFinite(allowedBytes);
  const isIdle = measured.idleMs >= idlePolls * spaceLookMs;
  const isExcessive = isIdle && !hasLimit && reserveBytes > shrinkFactor * targetBytes;
  // One file from the time of a larger target may be the whole reserve. Smaller files must replace it first.
  const keptBytes = reserveBytes - (isExcessive ? measured.oldestBallastBytes : 0);
  if (isExcessive && keptBytes >= targetBytes) return 'shrink';
  if (measured.sinceRefusalMs < spaceWaitMs) return 'keep';
  const ballastBytes = Math.min(targetBytes / ballastTargetDivisor, fileBytes / ballastFileDivisor);
  const bytes = Math.floor(Math.max(leastFileBytes, ballastBytes));
  const isDue = keptBytes < targetBytes && freeBytes >= bytes + freeCushions * cushionBytes;
  // Write a ballast file to test whether a hidden disk quota has been raised, because only a write can show that. The
  // test competes with real writes for space, so a busy member runs it only once it is rejecting puts.
  const floorBytes = isIdle ? floors.merges : floors.puts;
  const isProbe = allowedBytes < 0 || (hasLimit && measured.availableBytes < floorBytes);
  return isDue || isProbe ? bytes : 'keep';
}

function pressureAt(availableBytes: number, floors: Floors, plentyBytes: number): Pressure {
  if (availableBytes <= floors.puts) return 'short';
  if (availableBytes < floors.merges) return 'tight';
  return availableBytes < floors.merges + plentyBytes ? 'limited' : 'none';
}
