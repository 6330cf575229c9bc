/**
 * Produces the entries of a backup's `key` bucket in revision order: first the key-value pairs that survived the last
 * compaction, then all later puts and deletions.
 *
 * A single scan feeds all key-value pairs into an external sort. Small pairs are copied into the sort, because looking
 * up millions of them afterwards is many times slower. For a large pair, the sort holds only the key and the size.
 */

import { keyValue } from '../../api/kv.ts';
import { visitVersions } from '../../mvcc/backup.ts';
import { type HistoryState, versionAt } from '../../mvcc/history.ts';
import { Scan } from '../../mvcc/scan.ts';
import type { Steps } from '../../mvcc/steps.ts';
import { hasInlineValue, pairOf, withValue } from '../../mvcc/values.ts';
import { revisionOf, sortable, valueKey } from '../../mvcc/versions.ts';
import type { ExternalSort, SortRecord } from './external-sort.ts';
import { encodedSizeOf, revisionKey } from './schema.ts';

/** An entry's value whose length is known up front, and whose bytes are read on demand. */
export interface LazyValue {
  readonly length: number;
  read(): Steps<Uint8Array>;
}

export interface BucketEntry {
  readonly key: string;
  readonly value: Uint8Array | LazyValue;
}

/** Called with the entries of a bucket in key order, a batch at a time. */
export type EntryVisitor = (entries: readonly BucketEntry[]) => Steps<void>;

/**
 * The type tags of the external sort's records. A record's key is the pair's revision and key. Its value is a tag, and
 * either the encoded pair (`copied`) or its size (`large`). If the pair's value is stored separately from its key, the
 * size is followed by the encoded pair without that value.
 */
const tags = { copied: 'c', large: 'l' } as const;

/** The length of a number that `sortable` has encoded. */
const numberBytes = 8;

/** Sorts all key versions by revision. Only key-value pairs of up to `maxCopiedBytes` are copied into the sort. */
export function* sortPairs(
  state: HistoryState,
  sort: ExternalSort,
  maxCopiedBytes: number,
): Steps<void> {
  const memory = Buffer.allocUnsafeSlow(2 * maxCopiedBytes);
  yield* visitVersions(state, (kv) => {
    const { length } = encodedSizeOf(kv);
    if (hasInlineValue(kv) && length <= maxCopiedBytes)
      return sort.add(valueKey(kv), tags.copied, keyValue.encode(kv, memory));
    const isLookedUp = hasInlineValue(kv) || maxCopiedBytes === 0;
    const rest = isLookedUp ? '' : keyValue.encode(withValue(kv, ''), memory);
    return sort.add(valueKey(kv), tags.large, sortable(length), rest);
  });
  yield* sort.finish();
}

/** Visits the entries of the backup's `key` bucket. `sort` must have been filled by `sortPairs`. */
export function* visitKeyBucket(
  state: HistoryState,
  sort: ExternalSort,
  visitor: EntryVisitor,
): Steps<void> {
  const { compactRevision, thresholds } = state;
  const pairs = new SortedPairs(sort);
  let [main, sub] = [0, 0];
  const nextKey = (revision: number, isDeletion: boolean): string => {
    sub = revision === main ? sub + 1 : 0;
    main = revision;
    return revisionKey({ main, sub, isDeletion });
  };
  for (;;) {
    const records = yield* pairs.takeBefore(compactRevision, thresholds.stepKeys);
    if (records.length === 0) break;
    yield* visitor(
      records.map((it) => ({ key: nextKey(revisionOf(it.key), false), value: pairIn(state, it) })),
    );
  }
  // For uncompacted revisions, iterate over the `changes` map, because it also records deletions and the order of
  // changes within a revision.
  const puts = new Map<string, SortRecord>();
  let putsRevision = -1;
  const range = { from: sortable(compactRevision), to: null };
  for (const scan = new Scan(state.changes, thresholds, range); !scan.isAtEnd;) {
    const entries: BucketEntry[] = [];
    for (const [at, { key, isDeletion }] of yield* scan.next()) {
      const revision = revisionOf(at);
      if (revision !== putsRevision) {
        putsRevision = revision;
        puts.clear();
        for (const record of yield* pairs.takeBefore(revision + 1)) {
          if (revisionOf(record.key) === revision) puts.set(record.key.slice(numberBytes), record);
        }
      }
      const put = puts.get(key);
      let value: BucketEntry['value'] | null;
      if (isDeletion) value = keyValue.encode({ key });
      else if (put !== undefined) value = pairIn(state, put);
      else value = yield* overwrittenPair(state, at, key);
      if (value !== null) entries.push({ key: nextKey(revision, isDeletion), value });
    }
    yield* visitor(entries);
  }
}

/**
 * Finds a key-value pair that was put and then overwritten within one revision. Such a pair is stored only in the
 * record of the change that overwrote it.
 */
function* overwrittenPair(state: HistoryState, at: string, key: string): Steps<Uint8Array | null> {
  const range = { from: at, to: sortable(revisionOf(at) + 1) };
  for (const scan = new Scan(state.changes, state.thresholds, range); !scan.isAtEnd;) {
    for (const [, { hidden }] of yield* scan.next()) {
      if (hidden?.key === key) return keyValue.encode(hidden);
    }
  }
  return null;
}

/** Returns the encoded key-value pair that a record of the sort contains or refers to: see `tags`. */
function pairIn(state: HistoryState, record: SortRecord): BucketEntry['value'] {
  const { bytes, start, end } = record;
  if (bytes[start] === tags.copied.charCodeAt(0)) return bytes.subarray(start + 1, end);
  const length = Number(bytes.readBigUInt64BE(start + 1));
  return { length, read: () => readLargePair(state, record) };
}

function* readLargePair(
  state: HistoryState,
  { key, bytes, start, end }: SortRecord,
): Steps<Uint8Array> {
  const withoutValue = bytes.subarray(start + 1 + numberBytes, end);
  const kv =
    withoutValue.length > 0
      ? yield* pairOf(state.values, withValue(keyValue.decode(withoutValue), 0))
      : yield* versionAt(state, key.slice(numberBytes), revisionOf(key));
  if (kv === undefined) throw new Error('a key version disappeared during the backup');
  return keyValue.encode(kv);
}

class SortedPairs {
  readonly #read: () => Steps<readonly SortRecord[]>;
  #records: readonly SortRecord[] = [];
  #at = 0;

  constructor(sort: ExternalSort) {
    this.#read = sort.reader();
  }

  /** Takes the next records whose revision is below `revision`. */
  *takeBefore(revision: number, limit: number = Number.POSITIVE_INFINITY): Steps<SortRecord[]> {
    const taken: SortRecord[] = [];
    while (taken.length < limit) {
      if (this.#at === this.#records.length) [this.#records, this.#at] = [yield* this.#read(), 0];
      const record = this.#records[this.#at];
      if (record === undefined || revisionOf(record.key) >= revision) break;
      taken.push(record);
      this.#at++;
    }
    return taken;
  }
}
