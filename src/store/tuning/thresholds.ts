/**
 * The thresholds of a member, with their defaults. Members may have different ones, unless the comment says otherwise:
 * they decide how work is done and what is refused, but not the replicated state. The simulator draws them from its seed,
 * so that a few hundred keys reach what otherwise takes millions: see lab/simulate/store/thresholds.ts.
 */

import type { Mode } from './modes.ts';

export interface Thresholds {
  // Memory. Few of these are full at the same time. The rest of the budget is for Node.js and for garbage.

  readonly budgetBytes: number;
  readonly memtableBytes: number;
  /** The cache of the most-read blocks of tables. */
  readonly cacheBytes: number;
  /**
   * The size of the log after the last snapshot. Twice as much may be uncommitted, unapplied, or kept for followers. A
   * start applies it again, which takes seconds if it has many small keys.
   */
  readonly logBytes: number;
  /** Messages that wait for one other member. */
  readonly peerBytes: number;
  /** A gRPC message may exceed the longest request by this much. Longer ones to a watch may come in fragments. */
  readonly messageOverheadBytes: number;
  /** The upper limit of `--max-request-bytes`. A member holds several copies of a request in flight. */
  readonly longestRequestBytes: number;
  readonly connectionsBytes: number;
  /** Open calls and watches. */
  readonly callsBytes: number;
  /** Requests that are arriving, or wait for Raft. */
  readonly requestsBytes: number;
  /** Answers and events that are being built, or that clients have not read. */
  readonly answersBytes: number;
  /** The events of one revision, while they are read for watches. */
  readonly revisionBytes: number;
  /** Leases, and the names of their keys. */
  readonly leasesBytes: number;

  // Files.

  /** The size of a segment of the log. */
  readonly segmentBytes: number;
  /** The size of a table of the engine. Each table needs a file descriptor. */
  readonly tableBytes: number;
  /** Replaced tables of fewer bytes are not worth a snapshot. */
  readonly replacedBytes: number;
  /** A part of a snapshot ends after the entry that makes it longer than this. */
  readonly snapshotPartBytes: number;
  /** How much of a snapshot and its tables one message carries. */
  readonly snapshotChunkBytes: number;
  /** How long a member that stops waits for its last snapshot. */
  readonly lastSnapshotMs: number;
  /** Values of at least this many bytes are kept apart from their keys. */
  readonly apartBytes: number;
  /** The keys are counted in parts of this many. A part is divided when it has four times as many. */
  readonly countedKeys: number;

  // Disk space: see server/space/pressure.ts.

  /** The margin on a large disk. The reserve has this size, plus that of the largest table and of the debts. */
  readonly reserveBytes: number;
  /** On a small or full disk, segments, memtables and tables shrink down to this size. */
  readonly leastFileBytes: number;
  /** With this much room, no burst of writes can fill a disk between two checks. */
  readonly plentyBytes: number;
  /** How often a member under pressure checks its disk. */
  readonly spaceLookMs: number;
  /** The longest wait of a write for room. */
  readonly spaceWaitMs: number;
  /** The longest wait of another call for the exact size of the database. */
  readonly sizeWaitMs: number;
  /** How long a member remembers that its file system has refused a write although it reported space. */
  readonly hiddenLimitMs: number;

  // Steps of long work.

  /** About how many bytes one step reads. The first step of a read loads an eighth, because it may begin again. */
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
   * The limit of a batch. LevelDB has the same one after a small write. Batches pass larger writes that wait at the
   * replica: see replica/send-queues.ts.
   */
  readonly batchBytes: number;
  /** While committed entries wait longer for the state machine, the member sends fewer writes to the log. */
  readonly applyDelayMs: number;
  /** An entry of the log deletes up to this many keys of ranges at once. Larger deletions are deferred. */
  readonly shortKeys: number;
  /** Like `shortKeys`, for the space that the copies of the deleted keys take. */
  readonly shortBytes: number;
  /**
   * Larger results do not fit into a message between members, so each member uses its own. This value must be the same
   * on all members.
   */
  readonly sentResultBytes: number;
  /**
   * When a batch's results have this many bytes, later ones are left out. It may differ between members only from
   * 16 MiB on, because sessions keep no result of that size.
   */
  readonly resultBytes: number;

  // Deferred deletions.

  /** A deletion of this many keys is very large. */
  readonly manyKeys: number;
  /** How many deletions may be unfinished. Each makes reads a little slower. */
  readonly deferredDeletions: number;
  /** Very large deletions may exceed `deferredDeletions` by this many. */
  readonly reservedDeletions: number;
  /** This many very large deletions may wait for a compaction. */
  readonly awaitingDeletions: number;
  /** With this many bytes of rewritten keys, a deletion stops waiting. */
  readonly refilledBytes: number;
  /** The names of rewritten keys are in memory and in snapshots. Writes slow down at this size, and stop at four times it. */
  readonly rewrittenBytes: number;
  /** The maximum number of rewritten keys that one step of a read looks up or skips. */
  readonly rewrittenKeys: number;

  // Reads.

  /**
   * A quick read has this many steps for each range: for its keys, their values and their count. Twice as many are
   * spare, because an earlier version takes more.
   */
  readonly quickSteps: number;
  /** The maximum number of long reads that run at a time. A few scans of the whole store must not take all slots. */
  readonly longReads: number;
  /** Each read may hold this much memory without reserving it, because the slots for reads limit how many there are. */
  readonly freeReadBytes: number;
  /** An answer of up to this size may use the memory that larger ones cannot take. The longest usual value fits. */
  readonly smallAnswerBytes: number;
  /** A client with more unread bytes gets no more pairs or events until it has caught up. */
  readonly unreadBytes: number;
  /** The messages of `RangeStream` do not grow beyond about this size. */
  readonly streamPartBytes: number;

  // Watches.

  /** With more bytes of new changes at once, live watches fall behind and catch up in steps. */
  readonly liveBytes: number;
  /** The maximum number of events that are delivered without yielding. Watches beyond it catch up in steps. */
  readonly liveEvents: number;
  /**
   * How many watches that are behind read the history together. When a member stops, all its watches move to the
   * others at once, and most have missed little.
   */
  readonly groupWatches: number;
  /** A group stops reading at this many events, until they are delivered. */
  readonly groupEvents: number;
  /** Watches that are behind may read the history from before a compaction for this long. */
  readonly keptHistoryMs: number;

  // Leases.

  /** Longer leases have their renewals in the log: see leases/lease-ages.ts. Must be equal on all members. */
  readonly longLeaseMs: number;
  /** How many leases end by one command. */
  readonly expiredLeases: number;
  /** The maximum number of leases in one request to the leader. */
  readonly askedLeases: number;

  /** Called with each mode that the member reaches. Only the simulator sets it. */
  readonly onMode?: (mode: Mode) => void;
}

export type ThresholdName = Exclude<keyof Thresholds, 'onMode'>;

const kibibyte = 2 ** 10;
const mebibyte = 2 ** 20;

/** The defaults for a member that may use this much memory. */
export function thresholdsFor(budgetBytes: number): Thresholds {
  const part = (divisor: number, mostMebibytes = Number.POSITIVE_INFINITY): number =>
    Math.floor(Math.min(budgetBytes / divisor, mostMebibytes * mebibyte));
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

/** For a state that belongs to no running member, as during a restore. */
export const defaultThresholds: Thresholds = thresholdsFor(4096 * mebibyte);
