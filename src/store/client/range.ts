/** Reads ranges of keys page by page. */

import { monotonicMs } from '../../common/timers.ts';
import type { KeyValue, RangeRequest, RangeResponse } from '../api/kv.ts';
import { onlyAsync } from './arguments.ts';
import type { Channel } from './channel.ts';
import type { Codec } from './codecs.ts';
import { type Entry, toEntry } from './entries.ts';
import type { Span } from './keys.ts';
import { type ResolvedReadOptions, read } from './read-options.ts';
import { signatures } from './signatures.ts';

/** An async iterator over the entries in a key range. */
export interface Range<Value> extends AsyncGenerator<Entry<Value>, void> {
  /**
   * The store revision at which the range was read, even if it is empty. A watch that starts at the next revision
   * neither misses nor repeats a change.
   *
   * @throws TypeError before the loop has begun
   */
  readonly revision: number;
}

/** The initial and the maximum number of entries per page of a range read. */
const pageEntries = { first: 500, max: 8000 };

/** The page size doubles until a page has this many bytes. */
const pageBytes = 2 * 1024 * 1024;

/**
 * Reads a key range page by page. Each page costs a round trip, so the page size doubles as long as responses are small
 * and arrive well within the timeout.
 *
 * @param expectedEntries how many entries the caller probably needs, which caps the page size
 * @param read fetches one page. It must read all pages at the same revision
 */
export async function* pagesOf(
  { key, rangeEnd }: Span,
  expectedEntries: number,
  timeoutMs: number,
  read: (request: Pick<RangeRequest, 'key' | 'rangeEnd' | 'limit'>) => Promise<RangeResponse>,
): AsyncGenerator<readonly KeyValue[], void> {
  let limit = Math.min(expectedEntries, pageEntries.first);
  for (let from = key; ;) {
    const startMs = monotonicMs();
    const { kvs, more } = await read({ key: from, rangeEnd, limit });
    const isQuick = monotonicMs() - startMs < timeoutMs / 4;
    const bytes = kvs.reduce((sum, kv) => sum + kv.key.length + kv.value.length, 0);
    if (isQuick && bytes < pageBytes) limit = Math.min(2 * limit, expectedEntries, pageEntries.max);
    yield kvs;
    const last = kvs.at(-1);
    if (!more || last === undefined) return;
    from = `${last.key}\0`;
  }
}

/** Iterates over a key range. All pages are read at the same revision as the first page. */
export function readRange<Value>(
  channel: Channel,
  codec: Codec<Value>,
  span: Span,
  readOptions: ResolvedReadOptions,
): Range<Value> {
  let revision = readOptions.revision;
  let store: AbortSignal | undefined;
  const pages = pagesOf(span, readOptions.limit, channel.timeoutMs, async (page) => {
    const response = await read(channel, page, { ...readOptions, revision }, store);
    store ??= channel.sameStore.signal;
    revision ||= response.header?.revision ?? 0;
    return response;
  });
  async function* entries(): AsyncGenerator<Entry<Value>, void> {
    let remaining = readOptions.limit;
    for await (const page of pages) {
      for (const kv of page) {
        readOptions.signal?.throwIfAborted();
        yield toEntry(codec, kv);
        if (--remaining === 0) return;
      }
    }
  }
  const get = (): number => {
    if (revision > 0) return revision;
    throw new TypeError(
      'range.revision is only available during and after for await (const entry of range)',
    );
  };
  const range = Object.defineProperty(entries(), 'revision', { get }) as Range<Value>;
  return onlyAsync(signatures.range, range);
}
