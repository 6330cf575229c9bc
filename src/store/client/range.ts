/** Reads ranges of keys page by page. */

import type { KeyValue, RangeRequest, RangeResponse } from '../api/kv.ts';
import { type Fields, type Form, integerOf } from './arguments.ts';
import type { Entry } from './entries.ts';
import type { Span } from './keys.ts';

/** The entries of some keys, for `for await`. */
export interface Range<Value> extends AsyncGenerator<Entry<Value>, void> {
  /**
   * The revision of the store that the entries are of, also if there are none. A watch from the next revision on
   * misses no change, and repeats none.
   *
   * @throws TypeError before the loop has begun
   */
  readonly revision: number;
}

/** How many entries a page has. */
const pageEntries = { first: 500, most: 8000 };

/** The page size doubles until a page has this many bytes. */
const pageBytes = 2 * 1024 * 1024;

/** The option `limit`; infinite without one. */
export function limitOf(form: Form, { limit }: Fields): number {
  const all = Number.POSITIVE_INFINITY;
  return (limit ?? all) === all ? all : integerOf(form, 'limit', limit, 1);
}

/**
 * Each page costs a round trip, so pages grow while they are small and come well within the time limit.
 *
 * @param expected how many entries the caller probably takes. No page is larger
 * @param read must read all pages as of one revision
 */
export async function* pagesOf(
  { key, rangeEnd }: Span,
  expected: number,
  timeoutMs: number,
  read: (request: Pick<RangeRequest, 'key' | 'rangeEnd' | 'limit'>) => Promise<RangeResponse>,
): AsyncGenerator<readonly KeyValue[], void> {
  let limit = Math.min(expected, pageEntries.first);
  for (let from = key; ; ) {
    const askedMs = performance.now();
    const { kvs, more } = await read({ key: from, rangeEnd, limit });
    const isQuick = performance.now() - askedMs < timeoutMs / 4;
    const bytes = kvs.reduce((sum, kv) => sum + kv.key.length + kv.value.length, 0);
    if (isQuick && bytes < pageBytes) limit = Math.min(2 * limit, expected, pageEntries.most);
    yield kvs;
    const last = kvs.at(-1);
    if (!more || last === undefined) return;
    from = `${last.key}\0`;
  }
}

/** @param revision gives 0 until the first page has come */
export function withRevision<Value>(
  entries: AsyncGenerator<Entry<Value>, void>,
  revision: () => number,
): Range<Value> {
  const get = (): number => {
    if (revision() > 0) return revision();
    throw new TypeError('range.revision is known in and after for await (const entry of range)');
  };
  return Object.defineProperty(entries, 'revision', { get }) as Range<Value>;
}
