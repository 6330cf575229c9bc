/**
 * A member's tuning parameters and their defaults. They may differ between members unless noted: they affect how work
 * is done and which requests are rejected, but not the replicated state. The simulator randomizes them, so that a few
 * hundred keys exercise code paths that would otherwise need millions: see test/rigs/store-simulator/thresholds.ts.
 */

import type { Mode } from './modes.ts';

export interface Thresholds {
  // Memory limits, as shares of the member's total memory budget. Usually only a few limits are reached at the same
  // time. The remaining memory is left for Node.js itself and for uncollected garbage.

  readonly budgetBytes: number;
  readonly memtableBytes: number;
  /** The size of the SSTable block cache. */
  readonly cacheBytes: number;
  /**
   * The size limit for the log entries since the last snapshot. Up to twice this size may be held as entries that are
   * uncommitted, unapplied, or retained for followers. A restart replays these entries, which takes seconds if they
   * contain many small keys.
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
  /** The target size of each part of a serialized snapshot. A part may exceed it by one entry. */
  readonly snapshotPartBytes: number;
  /** The number of bytes per message when a snapshot and its SSTables are sent to a peer. */
  readonly snapshotChunkBytes: number;
  /** How long a member waits for its final snapshot at shutdown. */
  readonly lastSnapshotMs: number;
  /** Values of at least this many bytes are stored separately from their keys. */
  readonly apartBytes: number;
  /**
   * Key counts are cached for ranges of about this many keys. A range is split when it grows to four times this size.
   */
  readonly countedKeys: number;

  // Disk space: see server/space/pressure.ts.

  /**
   * The safety margin on a large disk. A member keeps this much free, plus room for the largest SSTable and pending
   * writes.
   */
  readonly reserveBytes: number;
  /**
   * The minimum size of WAL segments, memtables and SSTables, which are made smaller on a small or nearly full disk.
   */
  readonly leastFileBytes: number;
  /** The free space that counts as plentiful, because no burst of writes can use it up between two disk checks. */
  readonly plentyBytes: number;
  /** How often a member checks its free disk space while space is low. */
  readonly spaceLookMs: number;
  /** How long a write may wait for disk space. */
  readonly spaceWaitMs: number;
  /** How long a request other than a write may wait until the exact database size is known. */
  readonly sizeWaitMs: number;
  /**
   * How long a member remembers that a write failed for lack of space, although the file system reported free space.
   */
  readonly hiddenLimitMs: number;

  // Step sizes of long operations, which yield to other work between steps.

  /**
   * About how many bytes a long read loads before it yields. Its first batch is an eighth of this size, because the
   * read may have to be restarted.
   */
  readonly stepBytes: number;
  /** The number of key-value pairs in the first batch of a range read. */
  readonly firstPairs: number;
  /** The maximum number of key-value pairs that a range read loads or sorts before it yields, after its first batch. */
  readonly stepPairs: number;
  /** The number of entries that a long operation compares, encodes or copies before it yields. */
  readonly stepEntries: number;
  /** The number of keys that a deletion or garbage collection processes before it yields. */
  readonly stepKeys: number;

  // Scrubbing, the background check of data files for corruption: see cluster/startup/scrubber.ts.

  /** About how many bytes the scrubber reads at a time. */
  readonly scrubStepBytes: number;
  /** The scrubber's maximum read rate. */
  readonly scrubBytesPerSecond: number;
  /** The minimum pause between two complete scrubs of the data files. */
  readonly scrubPauseMs: number;

  // Writes.

  /**
   * The size limit of a write batch. LevelDB uses the same limit for a batch that starts with a small write. Batches
   * are sent ahead of larger writes that are queued at the replica: see cluster/replica/send-queues.ts.
   */
  readonly batchBytes: number;
  /** Backpressure: the member proposes fewer writes while committed entries wait longer than this to be applied. */
  readonly applyDelayMs: number;
  /** The maximum number of keys that one log entry deletes by range synchronously. Larger deletions are deferred. */
  readonly shortKeys: number;
  /** The maximum bytes that one log entry's range deletions copy to the history. Larger deletions are deferred. */
  readonly shortBytes: number;
  /**
   * The maximum size of a command result that is sent between members. If a result is larger, the member that serves
   * the client uses the result from applying the command locally. Must be equal on all members.
   */
  readonly sentResultBytes: number;
  /**
   * The size limit for the results of one write batch. Results beyond the limit are omitted. Members may use different
   * limits only if all are at least 16 MiB, because results that large are never stored in the replicated sessions.
   */
  readonly resultBytes: number;

  // Deferred deletions.

  /** A range deletion of at least this many keys counts as very large: see `reservedDeletions`, `awaitingDeletions`. */
  readonly manyKeys: number;
  /** The maximum number of range deletions pending in the background. Each one makes reads slightly slower. */
  readonly deferredDeletions: number;
  /** How many deletions may be pending beyond `deferredDeletions`, provided that they are very large. */
  readonly reservedDeletions: number;
  /** The maximum number of very large deletions that postpone removing their keys until the next compaction. */
  readonly awaitingDeletions: number;
  /** A deferred deletion stops waiting for a compaction once this many bytes of new keys were put into its range. */
  readonly refilledBytes: number;
  /**
   * The limit on the total size of the keys (without values) that were put into a deferred deletion's range. These keys
   * are kept in memory and in snapshots. Such puts are throttled at this size, and blocked at four times this size.
   */
  readonly rewrittenBytes: number;
  /** Keys may be put into a deferred deletion's range. A read looks up or skips this many of them before it yields. */
  readonly rewrittenKeys: number;

  // Reads.

  /**
   * How many steps (yields) a read may take per range and still count as quick: one each for the keys, the values and
   * the count. Each read also gets twice this number as a margin, because historical reads take more steps.
   */
  readonly quickSteps: number;
  /** The maximum number of concurrent long reads. It is high enough that a few full scans do not block all others. */
  readonly longReads: number;
  /** The memory that a read may use without reserving it. This is safe because concurrent reads are limited. */
  readonly freeReadBytes: number;
  /** Responses up to this size may use memory that is set aside for small responses. Typical values fit within it. */
  readonly smallAnswerBytes: number;
  /**
   * Backpressure: a client with more unread bytes than this gets no more range results or events until it catches up.
   */
  readonly unreadBytes: number;
  /** The messages of `RangeStream` do not grow beyond about this size. */
  readonly streamPartBytes: number;

  // Watches.

  /** If more than this many bytes change at once, up-to-date watches must read those events from the stored history. */
  readonly liveBytes: number;
  /** The maximum number of watch events delivered without yielding. The remaining watches catch up incrementally. */
  readonly liveEvents: number;
  /**
   * The maximum number of lagging watches that share one read of the history. Sharing matters when a member stops: all
   * its watches move to the other members at once, and most of them lag only slightly.
   */
  readonly groupWatches: number;
  /** A group of lagging watches pauses reading the history when this many events are waiting for delivery. */
  readonly groupEvents: number;
  /** For this long after a compaction, lagging watches can still read the compacted history. */
  readonly keptHistoryMs: number;

  // Leases.

  /**
   * Renewals are written to the Raft log for leases whose TTL exceeds this: see leases/lease-ages.ts. Must be equal on
   * all members.
   */
  readonly longLeaseMs: number;
  /** The maximum number of leases that one command expires. */
  readonly expiredLeases: number;
  /** The maximum number of leases in one request to the leader. */
  readonly askedLeases: number;

  /**
   * Called when a threshold-dependent code path runs, to measure coverage: see modes.ts. Only the simulator sets it.
   */
  readonly onMode?: (mode: Mode) => void;
}

export type ThresholdName = Exclude<keyof Thresholds, 'onMode'>;

const kibibyte = 2 ** 10;
const mebibyte = 2 ** 20;

/** The resident memory of a busy member without its data: the program, compiled code and the heap. */
const runtimeBytes = 96 * mebibyte;

/** The defaults for a member that may use this much memory. */
export function thresholdsFor(budgetBytes: number): Thresholds {
  const part = (divisor: number, maxMebibytes = Number.POSITIVE_INFINITY): number =>
    Math.floor(Math.min(budgetBytes / divisor, maxMebibytes * mebibyte));
  // Under overload, a member holds about four memtables, and ten times `logBytes`, because the log keeps growing while a
  // snapshot is saved. These limits are reached together, so they share only what Node.js itself leaves.
  const writeBufferBytes = Math.floor(Math.max((budgetBytes - runtimeBytes) / 64, 2 * mebibyte));
  return {
    budgetBytes,
    memtableBytes: Math.min(writeBufferBytes, 16 * mebibyte),
    cacheBytes: part(16, 128),
    logBytes: Math.min(writeBufferBytes, 32 * mebibyte),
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
