/**
 * Reads a range at a recent revision from its newest keys, by undoing the changes since then. A paged list does that for
 * each page, and would otherwise read every version of all remaining keys, only to count them.
 */

import { type Entries, isIn, type KeyRange, restOf, valueAt } from './ordered-map.ts';
import { awaited, type Steps } from './steps.ts';
import {
  type ChangeRecord,
  oldKey,
  sortable,
  type Version,
  type VersionsView,
  type Views,
} from './versions.ts';

/** A key that has changed since the revision. */
interface ChangedKey {
  readonly key: string;
  /** The revision of the version that the key had then; 0 if it did not exist. */
  readonly replaced: number;
  readonly existsNow: boolean;
}

const byKey = (a: { readonly key: string }, b: { readonly key: string }): number =>
  a.key < b.key ? -1 : 1;

export class RangeUndo {
  /** The number of keys that exist now, but did not then. */
  readonly createdKeys: number;
  /** The number of keys that existed then, but do not now. */
  readonly deletedKeys: number;
  readonly #state: VersionsView;
  readonly #changed: ReadonlyMap<string, ChangedKey>;
  /** The changed keys that existed then and have not been passed on yet, in order. */
  readonly #earlier: ChangedKey[];
  #remaining: number;

  private constructor(
    state: VersionsView,
    changed: ReadonlyMap<string, ChangedKey>,
    limit: number,
  ) {
    const keys = [...changed.values()];
    this.#state = state;
    this.#changed = changed;
    this.#earlier = keys.filter(({ replaced }) => replaced > 0).sort(byKey);
    this.#remaining = limit;
    this.createdKeys = keys.filter(({ replaced, existsNow }) => replaced === 0 && existsNow).length;
    this.deletedKeys = this.#earlier.filter(({ existsNow }) => !existsNow).length;
  }

  /**
   * Reads the changes after `revision`, which must not be compacted. Returns null if the whole keyspace has had more than
   * `maxChanges` of them, or if the changed keys of the range are larger than a step reads.
   *
   * @param limit how many versions `restore` passes on in total
   */
  static *since(
    state: VersionsView & Pick<Views, 'changes'>,
    range: KeyRange,
    revision: number,
    { maxChanges, limit }: { readonly maxChanges: number; readonly limit: number },
  ): Steps<RangeUndo | null> {
    const { changes, thresholds, onLong } = state;
    const { stepEntries, stepBytes } = thresholds;
    const changed = new Map<string, ChangedKey>();
    let [count, bytes] = [0, 0];
    for (let rest: KeyRange | null = { from: sortable(revision + 1), to: null }; rest !== null;) {
      if (count > 0 && onLong) yield onLong();
      const found: Entries<ChangeRecord> = yield* awaited(
        changes.read(rest, stepEntries, false, stepBytes),
      );
      for (const [, { key, replaced, isDeletion }] of found) {
        if (!isIn(range, key)) continue;
        const first = changed.get(key);
        if (first === undefined) bytes += key.length;
        changed.set(key, { key, replaced: first?.replaced ?? replaced, existsNow: !isDeletion });
      }
      count += found.length;
      if (count > maxChanges || bytes > stepBytes) return null;
      rest = restOf(rest, found, stepEntries);
    }
    return new RangeUndo(state, changed, limit);
  }

  /**
   * Passes the earlier versions to `take`, up to the last key of `latest`.
   *
   * @param latest the next batch of the range's newest versions, or null after the last one
   */
  *restore(
    latest: readonly Version[] | null,
    take: (versions: readonly Version[]) => Steps<void>,
  ): Steps<void> {
    const { old, thresholds } = this.#state;
    const lastKey = latest?.at(-1)?.key ?? '';
    const due = this.#earlier.findIndex(({ key }) => latest !== null && key > lastKey);
    const earlier = this.#earlier.splice(0, due === -1 ? this.#earlier.length : due);
    const unchanged = (latest ?? []).filter(({ key }) => !this.#changed.has(key));
    const merged = [...unchanged, ...earlier].sort(byKey).slice(0, this.#remaining);
    this.#remaining -= merged.length;
    let batch: Version[] = [];
    let lookups = 0;
    for (const item of merged) {
      const version =
        'replaced' in item ? yield* valueAt(old, oldKey(item.key, item.replaced)) : item;
      if (version === undefined) throw new Error('a replaced version is missing from the history');
      batch.push(version);
      if (version === item || ++lookups % thresholds.firstPairs !== 0) continue;
      yield* take(batch);
      yield;
      batch = [];
    }
    yield* take(batch);
  }
}
