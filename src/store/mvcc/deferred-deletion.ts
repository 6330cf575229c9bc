/**
 * Deferred range deletions. Deleting a million keys on disk takes many seconds, and would block all later commands. A
 * large deletion therefore only records its range and revision. Its keys are then removed from the `live` map in the
 * background, in key order.
 *
 * Until the deletion's revision is compacted, removed keys must be copied to the `old` map, for historical reads. After
 * the compaction, they can simply be dropped. A very large deletion therefore waits for the compaction, so that it
 * needs no extra disk space.
 *
 * In the meantime, readers see the maps as if the deletion were complete: see deferred-views.ts. If a deleted key is
 * put again (a *rewritten* key), its deleted version is removed from `live` just before that put.
 */

import type { Thresholds } from '../tuning/thresholds.ts';
import { keyCopies } from './copy-bytes.ts';
import {
  changeEntry,
  type DeletionProgress,
  type HistoryPosition,
  oldEntry,
} from './deferred-views.ts';
import { tombstoneOf } from './history.ts';
import { MemoryMap } from './memory-map.ts';
import { type Entries, intersection, isEmpty, isIn, type KeyRange, restOf } from './ordered-map.ts';
import { awaited, type Steps } from './steps.ts';
import { lengthOf, type Version, type Versions } from './versions.ts';

/** The approximate size of a deletion's change record, without its key. */
const changeBytes = 24;

const rewrittenBytesOf = (key: string): number => 100 + key.length;

export class DeferredDeletion {
  readonly origin: HistoryPosition;
  readonly #thresholds: Thresholds;
  /** Whether background removal is postponed until the deletion's revision is compacted. */
  awaitsCompaction: boolean;
  /** The net disk growth caused by this deletion: the size of its tombstones minus that of the deleted versions. */
  growthBytes = 0;
  /** The part of the deleted range whose keys have not yet been removed from the `live` map. */
  #rest: KeyRange;
  /** The keys in the remaining range (`#rest`) that were put after the deletion, and must therefore be kept. */
  readonly #rewritten = new MemoryMap<true>();
  #rewrittenBytes = 0;
  #rewrittenKeys = 0;
  /**
   * Has one set for each `take` call that is waiting for the disk. The set collects the keys that other `take` calls
   * remove during that wait.
   */
  readonly #missed = new Set<Set<string>>();

  constructor(
    origin: HistoryPosition,
    range: KeyRange,
    awaitsCompaction: boolean,
    thresholds: Thresholds,
  ) {
    this.#thresholds = thresholds;
    this.origin = origin;
    this.awaitsCompaction = awaitsCompaction;
    this.#rest = range;
  }

  get remaining(): DeletionProgress {
    const { origin, awaitsCompaction } = this;
    return { ...origin, awaitsCompaction, rest: this.#rest, rewritten: this.#rewritten.view() };
  }

  get rewrittenBytes(): number {
    return this.#rewrittenBytes;
  }

  /**
   * An upper bound on the bytes that another deletion in this range would write. Such a deletion cannot be deferred, so
   * it would immediately copy to the history every key that has been put into the range since this deletion.
   */
  get copyBytes(): number {
    return keyCopies * this.#rewrittenBytes + this.#rewrittenKeys * this.#thresholds.apartBytes;
  }

  /** Whether `range` overlaps the part of the deleted range that has not been processed yet. */
  overlaps(range: KeyRange): boolean {
    return !isEmpty(intersection(range, this.#rest));
  }

  /** Tracks a key that was put into the range after this deletion, so that the deletion does not remove it. */
  recordCreated(key: string): void {
    if (!isIn(this.#rest, key)) return;
    this.#rewritten.set(key, true);
    this.#rewrittenKeys++;
    this.#rewrittenBytes += rewrittenBytesOf(key);
    if (!this.awaitsCompaction || this.#rewrittenBytes <= this.#thresholds.refilledBytes) return;
    this.#thresholds.onMode?.('a deletion ends its wait, because its range is refilled');
    this.awaitsCompaction = false;
  }

  /** Stops tracking a key that was put after this range deletion, because a later command has deleted it again. */
  recordDeleted(key: string): void {
    if (this.#rewritten.get(key) === undefined) return;
    this.#rewritten.delete(key);
    this.#rewrittenKeys--;
    this.#rewrittenBytes -= rewrittenBytesOf(key);
  }

  /**
   * Removes up to `limit` deleted keys in `requested` from `live`, and returns their versions. Calls may overlap.
   */
  *take(versions: Versions, requested: KeyRange, limit: number): Steps<readonly Version[]> {
    const range = intersection(requested, this.#rest);
    const view = versions.view();
    const missed = new Set<string>();
    this.#missed.add(missed);
    let found: Entries<Version>;
    try {
      found = yield* awaited(view.live.read(range, limit, false, this.#thresholds.stepBytes));
    } finally {
      view.release();
      this.#missed.delete(missed);
    }
    if (versions.hasEnded) return [];
    const taken = found
      .map(([, version]) => version)
      .filter(({ key, modRevision }) => modRevision < this.origin.revision && !missed.has(key));
    // Remove the keys from `live` before telling concurrent `take` calls to skip them. `delete` throws after a disk
    // error, and in the opposite order the other calls would skip keys that were never removed.
    for (const { key } of taken) versions.live.delete(key);
    for (const others of this.#missed) for (const { key } of taken) others.add(key);
    const rest = restOf(range, found, limit);
    if (range.from <= this.#rest.from) this.#advanceTo(rest?.from ?? range.to);
    return taken;
  }

  /** Records that all deleted keys before `end` are removed. Null means that the deletion is complete. */
  #advanceTo(end: string | null): void {
    const passed = this.#rewritten.read({ from: '', to: end }, Number.POSITIVE_INFINITY);
    for (const [key] of passed) this.recordDeleted(key);
    const after = end === null ? { from: '', to: '' } : { from: end, to: null };
    this.#rest = intersection(this.#rest, after);
  }

  /** Writes a tombstone and a change record for each of these deleted versions. Returns the tombstones. */
  writeTombstones({ old, changes }: Versions, versions: readonly Version[]): Version[] {
    const tombstones = versions.map(({ key }) => tombstoneOf(key, this.origin.revision));
    const growthOf = ({ key, value }: Version): number =>
      key.length + changeBytes - lengthOf(value);
    this.growthBytes += versions.reduce((sum, version) => sum + growthOf(version), 0);
    for (const tombstone of tombstones) old.set(...oldEntry(tombstone));
    for (const version of versions) changes.set(...changeEntry(this.origin, version));
    return tombstones;
  }
}
