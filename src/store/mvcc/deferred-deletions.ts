/** The deferred deletions of a keyspace. Their ranges do not overlap, so each can be executed independently. */

import type { Thresholds } from '../tuning/thresholds.ts';
import { copyBytesIn } from './copy-bytes.ts';
import { DeferredDeletion } from './deferred-deletion.ts';
import type { DeletionProgress, HistoryPosition } from './deferred-views.ts';
import { everything, isIn, type KeyRange, oneKey } from './ordered-map.ts';
import type { Steps } from './steps.ts';
import type { Version, Versions, VersionsView } from './versions.ts';

/** While writes are throttled, each put first removes this many keys of a deferred deletion. */
const keysPerRewrite = 10;

/** The parts of the keyspace that deferred deletions use. */
export interface Owner {
  readonly versions: Versions;
  compactRevision(): number;
  noteTombstone(tombstone: Version): void;
  /** Adds versions that have left `live` to `old`. */
  keep(versions: readonly Version[]): void;
  /** Discards a version that was removed from all maps: see `Collector.forget`. */
  forget(version: Version): void;
}

/** The free disk space. While it is low, deletions wait for a compaction, after which they need no space. */
export interface DiskState {
  /** The space available for `work`, in bytes. Space counts as low if the result for merges is negative. */
  roomFor(work: 'merges' | 'deletions'): number;
  /** The size of one new file. A deletion may take that much more than it frees. */
  readonly fileBytes: number;
}

const unlimitedDisk: DiskState = {
  roomFor: () => Number.POSITIVE_INFINITY,
  fileBytes: Number.POSITIVE_INFINITY,
};

export class DeferredDeletions {
  readonly #owner: Owner;
  readonly #thresholds: Thresholds;
  /** The oldest first. */
  #all: readonly DeferredDeletion[] = [];
  readonly disk: DiskState;

  constructor(owner: Owner, thresholds: Thresholds, disk: DiskState = unlimitedDisk) {
    this.disk = disk;
    this.#thresholds = thresholds;
    this.#owner = owner;
  }

  get isEmpty(): boolean {
    return this.#all.length === 0;
  }

  /** Whether the number of deferred deletions has reached its limit. */
  get isFull(): boolean {
    return !this.isEmpty && this.#all.length >= this.#thresholds.deferredDeletions;
  }

  get isLowOnSpace(): boolean {
    return this.disk.roomFor('merges') < 0;
  }

  /** A deletion is deferred if its copies exceed this size. */
  get shortBytes(): number {
    return Math.min(this.#thresholds.shortBytes, this.disk.fileBytes);
  }

  get oldestRevision(): number | undefined {
    return this.#all[0]?.place.revision;
  }

  get remaining(): DeletionProgress[] {
    return this.#all.map(({ remaining }) => remaining);
  }

  /** Whether rewritten keys use so much memory that puts into deleted ranges must wait for the deletions to advance. */
  get isOverrun(): boolean {
    return this.#rewrittenBytes > 4 * this.#thresholds.rewrittenBytes;
  }

  get #rewrittenBytes(): number {
    return this.#all.reduce((sum, each) => sum + each.rewrittenBytes, 0);
  }

  /** See `DeferredDeletion.copyBytes`. */
  get copyBytes(): number {
    return this.#all.reduce((sum, each) => sum + each.copyBytes, 0);
  }

  /** Whether a deletion is ready to be executed in the background. */
  get isDue(): boolean {
    return this.#next !== undefined;
  }

  /** Whether a deletion is compacted, but waits for the next compaction. Its keys still count towards the size. */
  get isPostponed(): boolean {
    const compacted = this.#owner.compactRevision();
    return this.#all.some((each) => each.place.revision === compacted && !this.#isDue(each));
  }

  get #next(): DeferredDeletion | undefined {
    return this.#all.find((each) => this.#isDue(each));
  }

  #isDue({ place, awaitsCompaction, growthBytes }: DeferredDeletion): boolean {
    const compacted = this.#owner.compactRevision();
    if (place.revision < compacted) return true;
    if (place.revision > compacted) return !awaitsCompaction && !this.isLowOnSpace;
    // The compacted revision keeps its tombstones, and they can be larger than the keys. The next compaction drops both.
    return !this.isLowOnSpace || growthBytes <= this.disk.fileBytes;
  }

  /** Whether a range may have deleted keys in `live`. */
  overlaps(range: KeyRange): boolean {
    return this.#all.some((each) => each.overlaps(range));
  }

  /** Splits a range at the bounds of each deletion and of the `others`. Returns the parts in key order. */
  split(range: KeyRange, others: readonly KeyRange[]): KeyRange[] {
    const borders = [...this.remaining.map(({ rest }) => rest), ...others]
      .flatMap(({ from, to }) => (to === null ? [from] : [from, to]))
      .filter((key) => isIn(range, key));
    const starts = [...new Set([range.from, ...borders])].sort();
    return starts.map((from, at) => ({ from, to: starts[at + 1] ?? range.to }));
  }

  /**
   * Whether a deletion may be deferred. If the disk has no space to execute it now, it is deferred even beyond the
   * limit on their number. The member then rejects further deletions.
   */
  *mayAdd(newest: VersionsView, range: KeyRange, keys: number): Steps<boolean> {
    const { manyKeys, deferredDeletions, reservedDeletions } = this.#thresholds;
    const limit = deferredDeletions + (keys >= manyKeys ? reservedDeletions : 0);
    if (this.overlaps(range)) return false;
    if (this.#all.length < limit) return true;
    const freeBytes = Math.max(0, this.disk.roomFor('deletions'));
    if ((yield* copyBytesIn(newest, range, freeBytes)) <= freeBytes) return false;
    this.#thresholds.onMode?.('a deletion has no space for its copies');
    return true;
  }

  /** Whether a new deletion of this many keys should wait for a compaction. */
  shouldAwait(keys: number): boolean {
    const { manyKeys, awaitingDeletions } = this.#thresholds;
    return (
      keys >= manyKeys &&
      this.#all.filter((each) => each.awaitsCompaction).length < awaitingDeletions
    );
  }

  add(place: HistoryPosition, range: KeyRange, awaitsCompaction = false): void {
    const { onMode } = this.#thresholds;
    onMode?.(awaitsCompaction ? 'a deletion waits for a compaction' : 'a deletion is deferred');
    this.#all = [
      ...this.#all,
      new DeferredDeletion(place, range, awaitsCompaction, this.#thresholds),
    ];
  }

  noteCreated(key: string): void {
    for (const each of this.#all) each.noteCreated(key);
  }

  noteDeleted(key: string): void {
    for (const each of this.#all) each.noteDeleted(key);
  }

  /**
   * Executes part of the oldest due deletion, or of the oldest one if none is due. Commands may be applied between
   * steps.
   *
   * @param isCollected whether the deletion is compacted, and all garbage before it is collected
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
    // Do not throttle when disk space is low: the copies might not fit. Puts are then soon rejected anyway, which
    // bounds the memory of rewritten keys.
    if (this.#rewrittenBytes > rewrittenBytes && !this.isLowOnSpace) {
      do yield* this.#advanceFullest();
      while (this.isOverrun && !this.isLowOnSpace);
    }
    const deletion = this.#all.find((each) => each.overlaps(range));
    if (deletion !== undefined) yield* this.#execute(deletion, range, stepKeys, false);
  }

  /** Advances the deletion that has the most rewritten keys. */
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
    if (isCollected) this.#thresholds.onMode?.('a deletion is carried out after its compaction');
    // Compacted versions need not be written. Only the compacted revision itself can still be watched.
    if (isCollected) for (const version of taken) owner.forget(version);
    else owner.keep(taken);
    if (!isCollected || deletion.place.revision === owner.compactRevision())
      deletion.writeTombstones(versions, taken).forEach(owner.noteTombstone);
    this.#all = this.#all.filter((each) => each.overlaps(everything));
  }
}
