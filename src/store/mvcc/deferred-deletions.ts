/** Manages the large range deletions that run in the background. Their ranges are disjoint, so each is independent. */

import type { Thresholds } from '../tuning/thresholds.ts';
import { copyBytesIn } from './copy-bytes.ts';
import { DeferredDeletion } from './deferred-deletion.ts';
import type { DeletionProgress, HistoryPosition } from './deferred-views.ts';
import { everything, isIn, type KeyRange, oneKey } from './ordered-map.ts';
import type { Steps } from './steps.ts';
import type { Version, Versions, VersionsView } from './versions.ts';

/**
 * While puts into deleted ranges are throttled, each such put first advances a deferred deletion by this many keys.
 * While `isOverrun` is true, the put advances it by full steps instead.
 */
const keysPerRewrite = 10;

/** The parts of the keyspace that deferred deletions use. */
export interface DeletionOwner {
  readonly versions: Versions;
  compactRevision(): number;
  recordTombstone(tombstone: Version): void;
  /** Adds versions that were removed from the `live` map to the history in the `old` map. */
  keep(versions: readonly Version[]): void;
  /** Discards a version that was removed from all maps: see `Collector.forget`. */
  forget(version: Version): void;
}

/**
 * Reports the free disk space. While space is low, deferred deletions wait until their revision is compacted, because
 * they can then drop keys without copying them to the history.
 */
export interface DiskState {
  /** Returns the bytes available for the given kind of work. Space counts as low if this is negative for `merges`. */
  availableBytesFor(work: 'merges' | 'deletions'): number;
  /** The size of one new data file. While space is low, a deletion may increase disk usage by about this much. */
  readonly fileBytes: number;
}

const unlimitedDisk: DiskState = {
  availableBytesFor: () => Number.POSITIVE_INFINITY,
  fileBytes: Number.POSITIVE_INFINITY,
};

export class DeferredDeletions {
  readonly #owner: DeletionOwner;
  readonly #thresholds: Thresholds;
  /** The pending deferred deletions, oldest first. */
  #all: readonly DeferredDeletion[] = [];
  readonly disk: DiskState;

  constructor(owner: DeletionOwner, thresholds: Thresholds, disk: DiskState = unlimitedDisk) {
    this.disk = disk;
    this.#thresholds = thresholds;
    this.#owner = owner;
  }

  get isEmpty(): boolean {
    return this.#all.length === 0;
  }

  /** Whether the number of deferred deletions has reached its limit. */
  get isFull(): boolean {
    return this.#reachesLimit(this.#all);
  }

  #reachesLimit({ length }: readonly DeferredDeletion[]): boolean {
    return length > 0 && length >= this.#thresholds.deferredDeletions;
  }

  get isLowOnSpace(): boolean {
    return this.disk.availableBytesFor('merges') < 0;
  }

  /** A range deletion is deferred if copying its keys to the history would write more than this many bytes. */
  get deferAboveBytes(): number {
    return Math.min(this.#thresholds.shortBytes, this.disk.fileBytes);
  }

  get oldestRevision(): number | undefined {
    return this.#all[0]?.origin.revision;
  }

  get remaining(): DeletionProgress[] {
    return this.#all.map(({ remaining }) => remaining);
  }

  /**
   * Whether puts into deleted ranges must wait for the deferred deletions to advance. Each such put is tracked in
   * memory, so this is true when the tracked keys use too much of it.
   */
  get isOverrun(): boolean {
    return this.#rewrittenBytes > 4 * this.#thresholds.rewrittenBytes;
  }

  get #rewrittenBytes(): number {
    return this.#all.reduce((sum, each) => sum + each.rewrittenBytes, 0);
  }

  /** The sum of `DeferredDeletion.copyBytes` over all pending deletions. */
  get copyBytes(): number {
    return this.#all.reduce((sum, each) => sum + each.copyBytes, 0);
  }

  /** Whether a deletion is ready to be executed in the background. */
  get isDue(): boolean {
    return this.#next !== undefined;
  }

  /**
   * Whether low disk space has postponed a deferred deletion until the next compaction. This applies to a deletion at
   * exactly the compacted revision. Until that compaction, the deleted keys still count towards the database size.
   */
  get isPostponed(): boolean {
    const compacted = this.#owner.compactRevision();
    return this.#all.some((each) => each.origin.revision === compacted && !this.#isDue(each));
  }

  get #next(): DeferredDeletion | undefined {
    return this.#all.find((each) => this.#isDue(each));
  }

  #isDue({ origin, awaitsCompaction, growthBytes }: DeferredDeletion): boolean {
    const compacted = this.#owner.compactRevision();
    if (origin.revision < compacted) return true;
    if (origin.revision > compacted) return !awaitsCompaction && !this.isLowOnSpace;
    // A deletion at exactly the compacted revision must still write tombstones, which can be larger than the deleted
    // data. If disk space is low, the deletion is postponed until the next compaction, after which no tombstones are
    // needed.
    return !this.isLowOnSpace || growthBytes <= this.disk.fileBytes;
  }

  /** Whether `range` overlaps the unprocessed part of any deferred deletion. */
  overlaps(range: KeyRange): boolean {
    return this.#all.some((each) => each.overlaps(range));
  }

  /** Splits `range` wherever a deferred deletion or one of the `others` begins or ends. The parts are in key order. */
  split(range: KeyRange, others: readonly KeyRange[]): KeyRange[] {
    const borders = [...this.remaining.map(({ rest }) => rest), ...others]
      .flatMap(({ from, to }) => (to === null ? [from] : [from, to]))
      .filter((key) => isIn(range, key));
    const starts = [...new Set([range.from, ...borders])].sort();
    return starts.map((from, at) => ({ from, to: starts[at + 1] ?? range.to }));
  }

  /**
   * Whether a range deletion may be deferred. The number of deferred deletions is limited, but the limit is waived if
   * the disk lacks the space to execute this deletion now. The member then rejects further deletions as long as the
   * disk is short of space.
   *
   * @param revision the revision of the deletion
   */
  *mayAdd(newest: VersionsView, range: KeyRange, keys: number, revision: number): Steps<boolean> {
    const { manyKeys, deferredDeletions, reservedDeletions } = this.#thresholds;
    const limit = deferredDeletions + (keys >= manyKeys ? reservedDeletions : 0);
    if (this.overlaps(range)) return false;
    if (this.#all.length < limit) return true;
    // Space for the copies was reserved only if the limit had been reached before this write: see `Keyspace.copyBytes`.
    const earlier = this.#all.filter(({ origin }) => origin.revision < revision);
    if (this.isLowOnSpace && !this.#reachesLimit(earlier)) return true;
    const freeBytes = Math.max(0, this.disk.availableBytesFor('deletions'));
    if ((yield* copyBytesIn(newest, range, freeBytes)) <= freeBytes) return false;
    this.#thresholds.onMode?.('a deletion has no space for its copies');
    return true;
  }

  /** Whether a new deferred deletion of this many keys should be postponed until its revision is compacted. */
  shouldAwait(keys: number): boolean {
    const { manyKeys, awaitingDeletions } = this.#thresholds;
    return (
      keys >= manyKeys &&
      this.#all.filter((each) => each.awaitsCompaction).length < awaitingDeletions
    );
  }

  add(origin: HistoryPosition, range: KeyRange, awaitsCompaction = false): void {
    const { onMode } = this.#thresholds;
    onMode?.(awaitsCompaction ? 'a deletion waits for a compaction' : 'a deletion is deferred');
    this.#all = [
      ...this.#all,
      new DeferredDeletion(origin, range, awaitsCompaction, this.#thresholds),
    ];
  }

  recordCreated(key: string): void {
    for (const each of this.#all) each.recordCreated(key);
  }

  recordDeleted(key: string): void {
    for (const each of this.#all) each.recordDeleted(key);
  }

  /**
   * Removes one batch of keys for the oldest deferred deletion that is ready to run, or for the oldest overall if none
   * is ready. Commands may be applied between the steps.
   *
   * @param isCollected whether the deletion's revision is compacted, and all earlier garbage has been collected
   * @returns whether more can be done
   */
  *execute(limit: number = this.#thresholds.stepKeys, isCollected = false): Steps<boolean> {
    const oldest = this.#next ?? this.#all[0];
    if (oldest !== undefined) yield* this.#execute(oldest, everything, limit, isCollected);
    return !this.isEmpty && !this.#owner.versions.hasEnded;
  }

  /** Prepares for a put: removes the key from `live` if a deferred deletion covers it. */
  *prepareForPut(key: string): Steps<void> {
    const { rewrittenBytes, stepKeys } = this.#thresholds;
    const range = oneKey(key);
    if (!this.overlaps(range)) return;
    // If tracking the keys put into deleted ranges uses too much memory, advance a deferred deletion before the put.
    // Skip this when disk space is low, because copying the deleted keys to the history might fill the disk. The memory
    // is still bounded in that case, because the member will soon reject puts.
    if (this.#rewrittenBytes > rewrittenBytes && !this.isLowOnSpace) {
      do yield* this.#advanceFullest();
      while (this.isOverrun && !this.isLowOnSpace);
    }
    const deletion = this.#all.find((each) => each.overlaps(range));
    if (deletion !== undefined) yield* this.#execute(deletion, range, stepKeys, false);
  }

  /** Advances the deferred deletion that uses the most memory to track keys put into its range. */
  *#advanceFullest(): Steps<void> {
    const { stepKeys, onMode } = this.#thresholds;
    onMode?.(this.isOverrun ? 'rewritten keys stop writes' : 'rewritten keys slow writes down');
    const fullest = this.#all.reduce((a, b) => (b.rewrittenBytes > a.rewrittenBytes ? b : a));
    yield* this.#execute(fullest, everything, this.isOverrun ? stepKeys : keysPerRewrite, false);
  }

  *#execute(
    deletion: DeferredDeletion,
    range: KeyRange,
    limit: number,
    isCollected: boolean,
  ): Steps<void> {
    const owner = this.#owner;
    const versions = owner.versions;
    const taken = yield* deletion.take(versions, range, limit);
    if (isCollected) this.#thresholds.onMode?.('a deferred deletion runs after its compaction');
    // If `isCollected`, the deletion's revision is compacted, so the removed versions are not copied to the history.
    // Tombstones are then needed only if the deletion is at exactly the compacted revision, because a watch can still
    // start at that revision.
    if (isCollected) for (const version of taken) owner.forget(version);
    else owner.keep(taken);
    if (!isCollected || deletion.origin.revision === owner.compactRevision())
      deletion.writeTombstones(versions, taken).forEach(owner.recordTombstone);
    this.#all = this.#all.filter((each) => each.overlaps(everything));
  }
}
