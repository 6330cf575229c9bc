/**
 * Reads all versions of a keyspace in the order of revisions for a backup, and fills a keyspace from such a backup.
 *
 * The pairs that survived the last compaction come first. All later events follow, which `readHistory` reads.
 */

import { type HistoryState, type KeyEvent, valueAt, versionAt } from './history.ts';
import type { Keyspace } from './keyspace.ts';
import { type Entries, everything, type KeyRange, restOf } from './ordered-map.ts';
import type { KeyValue } from './requests.ts';
import type { Steps } from './steps.ts';
import { type ChangeRecord, changeKey, oldKey } from './versions.ts';

/** How many entries one step reads. Their values may be large. */
const stepEntries = 200;

/** Identifies a version. For a keyspace in memory, it is the version itself. */
type VersionRef = KeyValue | Pick<KeyValue, 'key' | 'modRevision'>;

/** Unsorted versions that all come after those of the previous group. */
type Group = VersionRef[];

/** The approximate number of versions in a group. */
const groupEntries = 1000;

/** Finds the pairs that existed at the compacted revision and were put before it. */
export function* oldestVersions(state: HistoryState): Steps<readonly Group[]> {
  const { live, old, compactRevision } = state;
  const refs: VersionRef[] = [];
  const isInMemory = live.get !== undefined;
  const add = (kv: KeyValue): void => {
    refs.push(isInMemory ? kv : { key: kv.key, modRevision: kv.modRevision });
  };
  const isEarly = (kv: KeyValue): boolean => kv.version > 0 && kv.modRevision < compactRevision;
  if (compactRevision === 0) return [];
  for (let rest: KeyRange | null = everything; rest !== null; ) {
    const entries = (yield live.read(rest, stepEntries)) as Entries<KeyValue>;
    for (const [, kv] of entries) if (isEarly(kv)) add(kv);
    rest = restOf(rest, entries, stepEntries);
  }
  let earlier: KeyValue | null = null;
  for (let rest: KeyRange | null = everything; rest !== null; ) {
    const entries = (yield old.read(rest, stepEntries)) as Entries<KeyValue>;
    for (const [, kv] of entries) {
      // The next version of the key may have replaced it before the compaction.
      if (earlier !== null && earlier.key !== kv.key) {
        if (yield* isReplacedLater(state, earlier)) add(earlier);
      } else if (earlier !== null && kv.modRevision > compactRevision) add(earlier);
      earlier = isEarly(kv) ? kv : null;
    }
    rest = restOf(rest, entries, stepEntries);
  }
  if (earlier !== null && (yield* isReplacedLater(state, earlier))) add(earlier);
  return yield* grouped(refs);
}

/** Distributes versions by their revisions. The limits between groups come from a sample. */
function* grouped(refs: readonly VersionRef[]): Steps<readonly Group[]> {
  const count = Math.ceil(refs.length / groupEntries);
  const samples = new Float64Array(4 * count).map(
    (_, at) => refs[Math.floor((at * refs.length) / (4 * count))]?.modRevision ?? 0,
  );
  samples.sort();
  const limits = samples.filter((_, at) => at % 4 === 3);
  const groups = Array.from({ length: count + 1 }, (): Group => []);
  for (const [at, ref] of refs.entries()) {
    let [low, high] = [0, count];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((limits[middle] as number) < ref.modRevision) low = middle + 1;
      else high = middle;
    }
    groups[low]?.push(ref);
    if (at % stepEntries === 0) yield;
  }
  return groups;
}

/** Whether the key's newest version, which replaced this one, is later than the compaction. */
function* isReplacedLater(
  { live, compactRevision }: HistoryState,
  { key }: KeyValue,
): Steps<boolean> {
  const newest = yield* valueAt(live, key);
  return newest !== undefined && newest.modRevision > compactRevision;
}

/** The versions of a group, in their order. */
export function* versionsOf(state: HistoryState, group: Group): Steps<readonly KeyValue[]> {
  group.sort((a, b) => a.modRevision - b.modRevision || (a.key < b.key ? -1 : 1));
  const found: KeyValue[] = [];
  for (const ref of group) {
    const kv = 'value' in ref ? ref : yield* versionAt(state, ref.key, ref.modRevision);
    if (kv === undefined) throw new Error('a version that was found is gone');
    found.push(kv);
  }
  return found;
}

/**
 * Fills an empty keyspace with events, in the order of revisions. It does not count the size; a keyspace restored from
 * its snapshot does.
 */
export class HistoryLoader {
  readonly #keyspace: Keyspace;
  readonly #compactRevision: number;
  /** The last change, and the number of changes that its revision has so far. */
  #last = { revision: 0, changes: 0 };

  /** @param compactRevision infinite: only the newest state is kept */
  constructor(keyspace: Keyspace, compactRevision: number) {
    this.#keyspace = keyspace;
    this.#compactRevision = compactRevision;
  }

  add({ isDeletion, kv }: Pick<KeyEvent, 'isDeletion' | 'kv'>): void {
    const { versions, leases } = this.#keyspace;
    const { key, modRevision: revision } = kv;
    const { live } = versions;
    const before = live.get(key);
    if (revision >= this.#compactRevision) this.#record(kv, before, isDeletion);
    leases.move(key, before?.lease ?? 0n, isDeletion ? 0n : kv.lease);
    live.write([[key, isDeletion ? undefined : kv]]);
    const isSame = this.#last.revision === revision;
    this.#last = { revision, changes: isSame ? this.#last.changes + 1 : 1 };
  }

  /** Records a change, and keeps the version that it replaces. */
  #record(kv: KeyValue, before: KeyValue | undefined, isDeletion: boolean): void {
    const { old, changes } = this.#keyspace.versions;
    const { key, modRevision: revision } = kv;
    const replaced = before?.modRevision ?? 0;
    const isHidden = before !== undefined && replaced === revision;
    const isReadable = before !== undefined && !isHidden && revision > this.#compactRevision;
    if (isReadable) old.write([[oldKey(key, replaced), before]]);
    if (isDeletion) old.write([[oldKey(key, revision), kv]]);
    const change: ChangeRecord = { key, replaced, isDeletion, ...(isHidden && { hidden: before }) };
    const position = this.#last.revision === revision ? this.#last.changes : 0;
    changes.write([[changeKey(revision, position), change]]);
  }
}
