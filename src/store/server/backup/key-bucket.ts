/**
 * Produces the entries of a backup's `key` bucket in revision order: first the key-value pairs that survived the last
 * compaction, then all later puts and deletions.
 *
 * A single scan feeds all key-value pairs into an external sort. Small pairs are copied into the sort, because looking
 * up millions of them afterwards is many times slower. For a large pair, the sort holds only the key and the size.
 */

import { type KeyValue, keyValue } from '../../api/kv.ts';
import { visitVersions } from '../../mvcc/backup.ts';
import { type HistoryState, versionAt } from '../../mvcc/history.ts';
import { Scan } from '../../mvcc/scan.ts';
import type { Steps } from '../../mvcc/steps.ts';
import { hasInlineValue, pairOf, withValue } from '../../mvcc/values.ts';
import { delimited, delimitedKeyIn, revisionOf, sortable } from '../../mvcc/versions.ts';
import type { ExternalSort } from './external-sort.ts';
import { encodedSizeOf, revisionKey } from './schema.ts';

/** An entry's value whose length is known up front, and whose bytes are read on demand. */
export interface LazyValue {
  readonly length: number;
  read(): Steps<Uint8Array>;
}

/** Called for each entry of a bucket, in key order. */
export type EntryVisitor = (key: string, value: LazyValue) => Steps<void>;

/** A value that is in memory already. */
export const inMemoryValue = (bytes: Uint8Array): LazyValue => ({
  length: bytes.length,
  // biome-ignore lint/correctness/useYield: there is nothing to wait for
  *read() {
    return bytes;
  },
});

/**
 * The type tags of the external sort's records. A record consists of the revision, the key, a tag, and either the
 * encoded key-value pair (`copied`) or its size (`large`). If the value is stored separately from its key, the size is
 * followed by the encoded pair without its value.
 */
const tags = { copied: 'c', large: 'l' } as const;

function encodePair(kv: KeyValue): string {
  const { buffer, byteOffset, length } = keyValue.encode(kv);
  return Buffer.from(buffer, byteOffset, length).toString('latin1');
}

/** Sorts all key versions by revision. Only key-value pairs of up to `maxCopiedBytes` are copied into the sort. */
export function* sortPairs(
  state: HistoryState,
  sort: ExternalSort,
  maxCopiedBytes: number,
): Steps<void> {
  yield* visitVersions(state, (kv) => {
    const [revision, key, { length }] = [
      sortable(kv.modRevision),
      delimited(kv.key),
      encodedSizeOf(kv),
    ];
    if (hasInlineValue(kv) && length <= maxCopiedBytes)
      return sort.add(revision, key, tags.copied, encodePair(kv));
    const rest = hasInlineValue(kv) || maxCopiedBytes === 0 ? '' : encodePair(withValue(kv, ''));
    return sort.add(revision, key, tags.large, sortable(length), rest);
  });
  yield* sort.finish();
}

/** Visits each entry of the backup's `key` bucket. `sort` must have been filled by `sortPairs`. */
export function* visitKeyBucket(
  state: HistoryState,
  sort: ExternalSort,
  visitor: EntryVisitor,
): Steps<void> {
  const pairs = new SortedPairs(state, sort);
  let [main, sub] = [0, 0];
  const visitEvent = (revision: number, isDeletion: boolean, value: LazyValue): Steps<void> => {
    sub = revision === main ? sub + 1 : 0;
    main = revision;
    return visitor(revisionKey({ main, sub, isDeletion }), value);
  };
  for (;;) {
    const pair = yield* pairs.nextUpTo(state.compactRevision - 1);
    if (pair === null) break;
    yield* visitEvent(pair.revision, false, pair);
  }
  // For uncompacted revisions, iterate over the `changes` map, because it also records deletions and the order of
  // changes within a revision.
  let puts = new Map<string, SortedPair>();
  let putsRevision = -1;
  const range = { from: sortable(state.compactRevision), to: null };
  for (const scan = new Scan(state.changes, state.thresholds, range); !scan.isAtEnd;) {
    for (const [at, { key, isDeletion }] of yield* scan.next()) {
      const revision = revisionOf(at);
      if (revision !== putsRevision) puts = yield* pairs.putsOf(revision);
      putsRevision = revision;
      const value = isDeletion
        ? inMemoryValue(keyValue.encode({ key }))
        : (puts.get(key) ?? (yield* overwrittenPair(state, at, key)));
      if (value !== null) yield* visitEvent(revision, isDeletion, value);
    }
  }
}

/**
 * Finds a key-value pair that was put and then overwritten within one revision. Such a pair is stored only in the
 * record of the change that overwrote it.
 */
function* overwrittenPair(state: HistoryState, at: string, key: string): Steps<LazyValue | null> {
  const range = { from: at, to: sortable(revisionOf(at) + 1) };
  for (const scan = new Scan(state.changes, state.thresholds, range); !scan.isAtEnd;) {
    for (const [, { hidden }] of yield* scan.next()) {
      if (hidden?.key === key) return inMemoryValue(keyValue.encode(hidden));
    }
  }
  return null;
}

class SortedPair implements LazyValue {
  readonly revision: number;
  readonly key: string;
  readonly length: number;
  readonly #state: HistoryState;
  readonly #copy: string | null;
  readonly #withoutValue: string;

  constructor(state: HistoryState, text: string) {
    const [key, end] = delimitedKeyIn(text, 8);
    const rest = text.slice(end + 1);
    this.revision = revisionOf(text);
    this.key = key;
    this.#state = state;
    this.#copy = text[end] === tags.copied ? rest : null;
    this.#withoutValue = this.#copy === null ? rest.slice(8) : '';
    this.length = this.#copy?.length ?? revisionOf(rest);
  }

  *read(): Steps<Uint8Array> {
    if (this.#copy !== null) return Buffer.from(this.#copy, 'latin1');
    if (this.#withoutValue !== '') {
      const version = withValue(keyValue.decode(Buffer.from(this.#withoutValue, 'latin1')), 0);
      return keyValue.encode(yield* pairOf(this.#state.values, version));
    }
    const kv = yield* versionAt(this.#state, this.key, this.revision);
    if (kv === undefined) throw new Error('a key version disappeared during the backup');
    return keyValue.encode(kv);
  }
}

class SortedPairs {
  readonly #state: HistoryState;
  readonly #read: () => Steps<readonly string[]>;
  #records: readonly string[] = [];
  #at = 0;

  constructor(state: HistoryState, sort: ExternalSort) {
    this.#state = state;
    this.#read = sort.reader();
  }

  /** Skips the pairs before `revision`, and returns those of that revision by key. */
  *putsOf(revision: number): Steps<Map<string, SortedPair>> {
    const puts = new Map<string, SortedPair>();
    for (;;) {
      const pair = yield* this.nextUpTo(revision);
      if (pair === null) return puts;
      if (pair.revision === revision) puts.set(pair.key, pair);
    }
  }

  /** Returns the next key-value pair, or null if there is none at or before `revision`. */
  *nextUpTo(revision: number): Steps<SortedPair | null> {
    if (this.#at === this.#records.length) [this.#records, this.#at] = [yield* this.#read(), 0];
    const text = this.#records[this.#at];
    if (text === undefined || revisionOf(text) > revision) return null;
    this.#at++;
    return new SortedPair(this.#state, text);
  }
}
