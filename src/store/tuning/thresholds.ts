/**
 * A member's tuning parameters and their defaults. They may differ between members unless noted: they affect how work
 * is done and which requests are rejected, but not the replicated state. The simulator randomizes them, so that a few
 * hundred keys reach code that otherwise needs millions: see lab/simulate/store/thresholds.ts.
 */

import type { Mode } from './modes.ts';

export interface Thresholds {
  // Memory limits. Few are reached at the same time. The rest of the budget is for Node.js and for garbage.

  readonly budgetBytes: number;
  readonly memtableBytes: number;
  /** The size of the SSTable block cache. */
  readonly cacheBytes: number;
  /**
   * The limit on the log since the last snapshot. Twice as much may be uncommitted, unapplied, or kept for followers. A
   * restart replays this log, which takes seconds if it has many small keys.
   */
  readonly logBytes: number;
  /** The limit on messages queued for each peer. */
  readonly peerBytes: number;
  /** A gRPC message may exceed the request size limit by this much. Larger watch responses may be fragmented. */
  readonly messageOverheadBytes: number;
  /** The upper limit of `--max-request-bytes`. A member holds several copies of a request in flight. */
  readonly longestRequestBytes: number;
  readonly connectionsBytes: number;
  /** The memory for open calls and watches. */
  readonly callsBytes: number;
  /** The memory for requests that are being received or are waiting for Raft. */
  readonly requestsBytes: number;
  /** The memory for responses and events that are being built, or that clients have not read yet. */
  readonly answersBytes: number;
  /** The memory for the events of one revision, while they are read for watches. */
  readonly revisionBytes: number;
  /** The memory for leases and their attached keys. */
  readonly leasesBytes: number;

  // Files.

  /** The size of a segment of the log. */
  readonly segmentBytes: number;
  /** The size of an SSTable. Each needs a file descriptor. */
  readonly tableBytes: number;
  /** The minimum size of obsolete SSTables that triggers a snapshot to free them. */
  readonly replacedBytes: number;
  /** A part of a snapshot ends after the entry that makes it longer than this. */
  readonly snapshotPartBytes: number;
  /** How much of a snapshot and its tables one message carries. */
  readonly snapshotChunkBytes: number;
  /** How long a member waits for its final snapshot at shutdown. */
  readonly lastSnapshotMs: number;
  /** Values of at least this many bytes are stored separately from their keys. */
  readonly apartBytes: number;
  /** Key counts are cached for ranges of about this many keys. A range is split at four times as many. */
  readonly countedKeys: number;

  // Disk space: see server/space/pressure.ts.

  /** The safety margin on a large disk. The reserve is this, plus the largest SSTable and the pending writes. */
  readonly reserveBytes: number;
  /** On a small or full disk, segments, memtables and tables shrink down to this size. */
  readonly leastFileBytes: number;
  /** With this much free space, no burst of writes can fill a disk between two checks. */
  readonly plentyBytes: number;
  /** How often a member under pressure checks its disk. */
  readonly spaceLookMs: number;
  /** How long a write may wait for disk space. */
  readonly spaceWaitMs: number;
  /** How long any other call may wait for the exact database size. */
  readonly sizeWaitMs: number;
  /** How long a member remembers that a write failed for lack of space although the file system reported some. */
  readonly hiddenLimitMs: number;

  // Step sizes of long operations, which yield to other work between steps.

  /** About how many bytes one step reads. The first step of a read loads an eighth, as the read may restart. */
  readonly stepBytes: number;
  /** How many pairs the first step of a read takes. */
  readonly firstPairs: number;
  /** How many pairs a later step of a read takes or sorts. */
  readonly stepPairs: number;
  /** How many entries one step compares, encodes or copies. */
  readonly stepEntries: number;
  /** How many keys one step deletes or collects. */
  readonly stepKeys: number;

  // The scrub: see startup/scrub.ts.

  /** About how many bytes one step reads. */
  readonly scrubStepBytes: number;
  /** The highest rate of a pass. */
  readonly scrubBytesPerSecond: number;
  /** The shortest pause between two passes. */
  readonly scrubPauseMs: number;

  // Writes.

  /**
   * The size limit of a write batch, equal to LevelDB's after a small write. Batches overtake larger writes that are
   * queued at the replica: see replica/send-queues.ts.
   */
  readonly batchBytes: number;
  /** Backpressure: the member proposes fewer writes while committed entries wait longer than this to be applied. */
  readonly applyDelayMs: number;
  /** The maximum number of keys that one log entry deletes by range synchronously. Larger deletions are deferred. */
  readonly shortKeys: number;
  /** Like `shortKeys`, for the space that the copies of the deleted keys take. */
  readonly shortBytes: number;
  /**
   * The maximum size of a result sent between members. For a larger one, a member uses the result that it computed
   * locally. Must be equal on all members.
   */
  readonly sentResultBytes: number;
  /**
   * When a batch's results have this many bytes, later ones are left out. It may differ between members only from
   * 16 MiB on, because sessions keep no result of that size.
   */
  readonly resultBytes: number;

  // Deferred deletions.

  /** A deletion of at least this many keys counts as very large. */
  readonly manyKeys: number;
  /** How many deletions may be unfinished. Each makes reads a little slower. */
  readonly deferredDeletions: number;
  /** Very large deletions may exceed `deferredDeletions` by this many. */
  readonly reservedDeletions: number;
  /** This many very large deletions may wait for a compaction. */
  readonly awaitingDeletions: number;
  /** A deletion stops waiting for a compaction once this many bytes of keys were put into its range again. */
  readonly refilledBytes: number;
  /** The names of rewritten keys are in memory and in snapshots. Writes slow down at this size, and stop at four times it. */
  readonly rewrittenBytes: number;
  /** The maximum number of rewritten keys that one step of a read looks up or skips. */
  readonly rewrittenKeys: number;

  // Reads.

  /**
   * The steps that a quick read needs for each range: one each for keys, values and count. Twice this number is allowed
   * in addition, because reading an earlier revision takes more.
   */
  readonly quickSteps: number;
  /** The maximum number of long reads that run at a time. A few scans of the whole store must not take all slots. */
  readonly longReads: number;
  /** Each read may hold this much memory without reserving it, because the slots for reads limit how many there are. */
  readonly freeReadBytes: number;
  /** Responses up to this size may use a memory reserve that larger ones cannot. Any value of usual size fits. */
  readonly smallAnswerBytes: number;
  /** A client with more unread bytes gets no more pairs or events until it has caught up. */
  readonly unreadBytes: number;
  /** The messages of `RangeStream` do not grow beyond about this size. */
  readonly streamPartBytes: number;

  // Watches.

  /** If more bytes change at once, up-to-date watches switch to catching up from the history. */
  readonly liveBytes: number;
  /** The maximum number of events that are delivered without yielding. Watches beyond it catch up in steps. */
  readonly liveEvents: number;
  /**
   * How many lagging watches share one read of the history. When a member stops, all its watches move to the others at
   * once, and most lag only slightly.
   */
  readonly groupWatches: number;
  /** A group stops reading at this many events, until they are delivered. */
  readonly groupEvents: number;
  /** Watches that are behind may read the history from before a compaction for this long. */
  readonly keptHistoryMs: number;

  // Leases.

  /** Renewals of longer leases are written to the log: see leases/lease-ages.ts. Must be equal on all members. */
  readonly longLeaseMs: number;
  /** The maximum number of leases that one command expires. */
  readonly expiredLeases: number;
  /** The maximum number of leases in one request to the leader. */
  readonly askedLeases: number;

  /** Called at each coverage point: see modes.ts. Only the simulator sets it. */
  readonly onMode?: (mode: Mode) => void;
}

export type ThresholdName = Exclude<keyof Thresholds, 'onMode'>;

const kibibyte = 2 ** 10;
const mebibyte = 2 ** 20;

/** The defaults for a member that may use this much memory. */
export function thresholdsFor(budgetBytes: number): Thresholds {
  const part = (divisor: number, maxMebibytes = Number.POSITIVE_INFINITY): number =>
    Math.floor(Math.min(budgetBytes / divisor, maxMebibytes * mebibyte));
  return {
    budgetBytes,
    memtableBytes: part(64, 16),
    cacheBytes: part(16, 128),
    logBytes: part(64, 32),
    peerBytes: Math.max(part(16, 64), 16 * mebibyte),
    longestRequestBytes: Math.max(part(16, 128), 10 * mebibyte),
    messageOverheadBytes: 512 * kibibyte,
    connectionsBytes: part(8),
    callsBytes: part(16),
    requestsBytes: part(16),
    answersBytes: part(12),
    revisionBytes: part(12),
    leasesBytes: part(6),

    segmentBytes: 8 * mebibyte,
    tableBytes: 8 * mebibyte,
    replacedBytes: 32 * mebibyte,
    snapshotPartBytes: 128 * kibibyte,
    snapshotChunkBytes: mebibyte,
    lastSnapshotMs: 2000,
    apartBytes: kibibyte,
    countedKeys: 1000,

    reserveBytes: 64 * mebibyte,
    leastFileBytes: 64 * kibibyte,
    plentyBytes: 1024 * mebibyte,
    spaceLookMs: 100,
    spaceWaitMs: 4000,
    sizeWaitMs: 2000,
    hiddenLimitMs: 60_000,

    stepBytes: 512 * kibibyte,
    firstPairs: 100,
    stepPairs: 2000,
    stepEntries: 1000,
    stepKeys: 500,

    scrubStepBytes: 512 * kibibyte,
    scrubBytesPerSecond: 16 * mebibyte,
    scrubPauseMs: 10_000,

    batchBytes: 128 * kibibyte,
    applyDelayMs: 100,
    shortKeys: 1000,
    shortBytes: 2 * mebibyte,
    sentResultBytes: 15 * mebibyte,
    resultBytes: Math.max(part(24, 512), 16 * mebibyte),

    manyKeys: 10_000,
    deferredDeletions: 48,
    reservedDeletions: 16,
    awaitingDeletions: 4,
    refilledBytes: 512 * kibibyte,
    rewrittenBytes: 4 * mebibyte,
    rewrittenKeys: 200,

    quickSteps: 3,
    longReads: 8,
    freeReadBytes: 64 * kibibyte,
    smallAnswerBytes: 2 * mebibyte,
    unreadBytes: mebibyte,
    streamPartBytes: mebibyte,

    liveBytes: 4 * mebibyte,
    liveEvents: 1000,
    groupWatches: 10_000,
    groupEvents: 100_000,
    keptHistoryMs: 30_000,

    longLeaseMs: 60_000,
    expiredLeases: 100,
    askedLeases: 10_000,
  };
}

/** The thresholds for use outside a running member, such as during a restore. */
export const defaultThresholds: Thresholds = thresholdsFor(4096 * mebibyte);
