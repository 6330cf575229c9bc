/** Garbage collection: deletes compacted versions, a few at a time. It does not affect reads. */

import type { HistoryState } from './history.ts';
import { type Entries, type KeyRange, mayHaveMore, valueAt } from './ordered-map.ts';
import { databaseBytesOf } from './sizes.ts';
import { awaited, type Steps } from './steps.ts';
import { hasInlineValue } from './values.ts';
import {
  type ChangeRecord,
  oldKey,
  revisionOf,
  sortable,
  type Version,
  type Versions,
  valueKey,
} from './versions.ts';

type StoredHistory = Pick<HistoryState, 'old' | 'changes' | 'thresholds'>;

function changesIn(
  state: StoredHistory,
  range: KeyRange,
  limit: number,
): Steps<Entries<ChangeRecord>> {
  const { changes, thresholds } = state;
  return awaited(changes.read(range, limit, false, thresholds.stepBytes));
}

export class Collector {
  readonly #versions: Versions;
  readonly #onDropped: (version: Version) => void;
  /**
   * The key in `changes` at which garbage collection resumes. All earlier records have been deleted, and scanning their
   * tombstones on disk again would be slow.
   */
  #collectedUntil = '';
  /** The resume position for deleting the versions that were overwritten at exactly the compacted revision. */
  #droppedUntil = '';
  /** The `until` revision of the previous `collect` call. */
  #until = 0;
  /** The compacted revision up to which garbage collection is complete. */
  collectedRevision = 0;
  /**
   * The database size of the versions that were both written and overwritten at `collectedRevision` (see
   * `ChangeRecord.hidden`). They are kept for watches, but do not count towards the quota, because no compaction could
   * free them.
   */
  lastHiddenBytes = 0;

  constructor(versions: Versions, onDropped: (version: Version) => void) {
    this.#versions = versions;
    this.#onDropped = onDropped;
  }

  /**
   * Deletes one batch of compacted versions. Keeps the change records of the compacted revision itself, because a watch
   * can still start at that revision.
   *
   * @param until the compacted revision, or an earlier one
   * @returns whether more work remains
   */
  *collect(state: StoredHistory, until: number, limit: number): Steps<boolean> {
    const compacted = sortable(until);
    if (until > this.#until) this.lastHiddenBytes = 0;
    this.#until = until;
    const garbage = yield* changesIn(state, { from: this.#collectedUntil, to: compacted }, limit);
    // Avoid dropping a tombstone twice. A transaction that deletes a key twice leaves only one tombstone, and the
    // snapshot in `state` still shows that tombstone after it has been dropped.
    const deletedAt = new Map<string, number>();
    for (const [at, { key, replaced, isDeletion, hidden }] of garbage) {
      // A version overwritten within its own transaction (`hidden`) has no entry in `old` to drop.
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
   * Deletes an overwritten version or a tombstone from the `old` map.
   *
   * @param isDeletion whether to delete the entry only if it is a tombstone. If a transaction deleted the key and then
   * put it again, the entry for that revision is a regular version, which must be kept
   */
  *#drop({ old }: StoredHistory, key: string, revision: number, isDeletion = false): Steps<void> {
    const at = oldKey(key, revision);
    const version = revision === 0 ? undefined : yield* valueAt(old, at);
    if (version === undefined || (isDeletion && version.version !== 0)) return;
    this.#versions.old.delete(at);
    this.forget(version);
  }

  /** Updates the sizes for a version that was removed from all maps, and deletes its separately stored value. */
  forget(version: Version): void {
    this.#onDropped(version);
    if (!hasInlineValue(version)) this.#versions.values.delete(valueKey(version));
  }
}
