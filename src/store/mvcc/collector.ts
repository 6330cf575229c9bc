/** Garbage collection: deletes compacted versions, a few at a time. It does not affect reads. */

import type { HistoryState } from './history.ts';
import { type Entries, type KeyRange, mayHaveMore, valueAt } from './ordered-map.ts';
import { databaseBytesOf } from './sizes.ts';
import { awaited, type Steps } from './steps.ts';
import { isPair } from './values.ts';
import {
  type ChangeRecord,
  oldKey,
  revisionOf,
  sortable,
  type Version,
  type Versions,
  valueKey,
} from './versions.ts';

type Stored = Pick<HistoryState, 'old' | 'changes' | 'thresholds'>;

function changesIn(state: Stored, range: KeyRange, limit: number): Steps<Entries<ChangeRecord>> {
  const { changes, thresholds } = state;
  return awaited(changes.read(range, limit, false, thresholds.stepBytes));
}

export class Collector {
  readonly #versions: Versions;
  readonly #onDropped: (version: Version) => void;
  /** All changes before this key are deleted. Starting here avoids a slow scan over their tombstones on disk. */
  #collectedUntil = '';
  /** Where to continue among the changes of the compacted revision. */
  #droppedUntil = '';
  /** The target revision of the last step. */
  #until = 0;
  /** All garbage up to this compacted revision is deleted. */
  collectedRevision = 0;
  /**
   * The database size of the hidden versions (see `ChangeRecord.hidden`) of `collectedRevision`. They are kept for
   * watches, but do not count towards the quota, because no compaction could free them.
   */
  lastHiddenBytes = 0;

  constructor(versions: Versions, onDropped: (version: Version) => void) {
    this.#versions = versions;
    this.#onDropped = onDropped;
  }

  /**
   * Keeps the changes of the compacted revision itself, because that revision can still be watched.
   *
   * @param until the compacted revision, or an earlier one
   * @returns whether more work remains
   */
  *collect(state: Stored, until: number, limit: number): Steps<boolean> {
    const compacted = sortable(until);
    if (until > this.#until) this.lastHiddenBytes = 0;
    this.#until = until;
    const garbage = yield* changesIn(state, { from: this.#collectedUntil, to: compacted }, limit);
    // A transaction may delete a key twice. That leaves one tombstone, which a view still shows after it is dropped.
    const deletedAt = new Map<string, number>();
    for (const [at, { key, replaced, isDeletion, hidden }] of garbage) {
      // A hidden version is stored only in its change record.
      if (hidden === undefined) yield* this.#drop(state, key, replaced);
      if (!isDeletion || deletedAt.get(key) === revisionOf(at)) continue;
      deletedAt.set(key, revisionOf(at));
      yield* this.#drop(state, key, revisionOf(at), true);
    }
    for (const [at, { hidden }] of garbage) {
      this.#versions.changes.delete(at);
      if (hidden !== undefined) this.#onDropped(hidden);
    }
    const end = garbage.at(-1)?.[0];
    if (end !== undefined) {
      this.#collectedUntil = `${end}\0`;
      return true;
    }
    const from = this.#droppedUntil > compacted ? this.#droppedUntil : compacted;
    const last = yield* changesIn(state, { from, to: sortable(until + 1) }, limit);
    for (const [at, { key, replaced, hidden }] of last) {
      if (hidden === undefined) yield* this.#drop(state, key, replaced);
      else this.lastHiddenBytes += databaseBytesOf(hidden);
      this.#droppedUntil = `${at}\0`;
    }
    if (mayHaveMore(last, limit)) return true;
    this.collectedRevision = until;
    return false;
  }

  /**
   * Deletes a version that was replaced.
   *
   * @param isDeletion whether to delete it only if it is a tombstone. If the same transaction has put the key again,
   * there is no tombstone, and that version is later stored under the same key
   */
  *#drop({ old }: Stored, key: string, revision: number, isDeletion = false): Steps<void> {
    const at = oldKey(key, revision);
    const version = revision === 0 ? undefined : yield* valueAt(old, at);
    if (version === undefined || (isDeletion && version.version !== 0)) return;
    this.#versions.old.delete(at);
    this.forget(version);
  }

  /** Updates the sizes for a version that was removed from all maps, and deletes its separately stored value. */
  forget(version: Version): void {
    this.#onDropped(version);
    if (!isPair(version)) this.#versions.values.delete(valueKey(version));
  }
}
