/** Keeps a local map in sync with keys of the store. */

import type { Entry } from './entries.ts';
import { isCompacted, isTimeoutOrUnavailable } from './errors.ts';
import type { Watch } from './events.ts';

/**
 * Yields the current entries of some keys, initially and after each change.
 *
 * @param read reads all entries as of a revision
 */
export async function* follow<Value>(
  startWatch: () => Watch<Value>,
  read: (revision: number) => AsyncIterable<Entry<Value>>,
  signal: AbortSignal | undefined,
): AsyncGenerator<ReadonlyMap<string, Value>, void> {
  while (!signal?.aborted) {
    const watch = startWatch();
    try {
      const entries = new Map<string, Value>();
      const firstRevision = await watch.ready;
      for await (const { key, value } of read(firstRevision - 1)) entries.set(key, value);
      yield entries;
      for await (const { kind, key, value } of watch) {
        if (kind === 'delete') entries.delete(key);
        else entries.set(key, value);
        if (watch.unread === 0) yield entries;
      }
    } catch (error) {
      // Start over and read all entries again if undelivered changes were compacted, the store was restored, or a read
      // timed out. Rethrow other errors.
      if (!isCompacted(error) && !isTimeoutOrUnavailable(error) && !signal?.aborted) throw error;
    } finally {
      await watch.return();
    }
  }
}
