/**
 * Reads a bbolt file that another process writes, without a lock.
 *
 * A bbolt transaction writes only to free pages, so the pages of the last committed transaction do not change until the
 * next commit. This reader reads entries in small batches, and discards a batch if a commit happened during the read.
 * Every returned entry therefore existed in the file at some time, but different entries may come from different
 * transactions.
 */

import {
  type BoltContents,
  BoltError,
  BoltReader,
  type BoltSource,
  type EntryWithOffset,
  transactionOf,
} from './reader.ts';

/** The limits of one batch of reads. The limit on bytes is approximate. */
const batchLimits = { entries: 2048, bytes: 2 ** 20 } as const;

const maxAttempts = 1000;

export class ChangingReader implements BoltContents {
  readonly #source: BoltSource;

  /** @param source the file to read, which may grow while it is being read */
  constructor(source: BoltSource) {
    this.#source = source;
  }

  get buckets(): readonly string[] {
    return this.#betweenCommits((reader) => reader.buckets);
  }

  get transaction(): bigint {
    return transactionOf(this.#source);
  }

  *entries(bucket: string): Iterable<readonly [key: string, value: Buffer]> {
    for (const { key, value } of this.placedEntries(bucket)) yield [key, value];
  }

  *placedEntries(bucket: string, after = ''): Iterable<EntryWithOffset> {
    for (let last: string | undefined = after; last !== undefined;) {
      const from: string = last;
      const entries = this.#betweenCommits((reader, attempt) =>
        takeBatch(reader.placedEntries(bucket, from), 2 ** -attempt),
      );
      yield* entries;
      last = entries.at(-1)?.key;
    }
  }

  /**
   * Calls `read`, and retries until no transaction was committed during the call.
   *
   * @throws any error from `read`, unless the file changed during the call
   */
  #betweenCommits<Result>(read: (reader: BoltReader, attempt: number) => Result): Result {
    for (let attempt = 0; attempt < maxAttempts; attempt++) {
      const before = this.transaction;
      try {
        const result = read(new BoltReader(this.#source), attempt);
        if (this.transaction === before) return result;
      } catch (error) {
        if (this.transaction === before) throw error;
      }
    }
    throw new BoltError('it changes faster than it can be read');
  }
}

/**
 * Takes one batch from the start of `entries`. The batch is empty only if `entries` is empty.
 * @param fraction the fraction of `batchLimits` to take
 */
function takeBatch(entries: Iterable<EntryWithOffset>, fraction: number): EntryWithOffset[] {
  const taken: EntryWithOffset[] = [];
  let bytes = 0;
  for (const entry of entries) {
    taken.push(entry);
    bytes += entry.value.length;
    if (taken.length >= fraction * batchLimits.entries || bytes >= fraction * batchLimits.bytes)
      break;
  }
  return taken;
}
