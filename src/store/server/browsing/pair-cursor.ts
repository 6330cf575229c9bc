/** Iterates over the key-value pairs of a range, with only a few in memory at a time. */

import { type Entries, type KeyRange, restOf, type View } from '../../mvcc/ordered-map.ts';
import type { Version } from '../../mvcc/versions.ts';
import { defaultThresholds } from '../../tuning/thresholds.ts';

/** The maximum number of keys read per batch. The first batches are smaller, as a listing often needs only one key. */
const maxPairs = 256;

export class PairCursor {
  readonly #view: View<Version>;
  readonly #pause: () => Promise<void> | null;
  readonly #isReverse: boolean;
  #remainingRange: KeyRange | null;
  #entries: Entries<Version> = [];
  #at = 0;
  #limit = 1;

  /** @param pause is called before each read */
  constructor(
    view: View<Version>,
    range: KeyRange,
    pause: () => Promise<void> | null,
    isReverse = false,
  ) {
    this.#view = view;
    this.#remainingRange = range;
    this.#pause = pause;
    this.#isReverse = isReverse;
  }

  /** Returns the next key version, or undefined at the end. Returns a promise only if a new batch must be read. */
  next(): Version | undefined | Promise<Version | undefined> {
    const entry = this.#entries[this.#at++];
    return entry === undefined && this.#remainingRange !== null
      ? this.#read(this.#remainingRange)
      : entry?.[1];
  }

  async #read(range: KeyRange): Promise<Version | undefined> {
    await this.#pause();
    const entries = await this.#view.read(
      range,
      this.#limit,
      this.#isReverse,
      defaultThresholds.stepBytes,
    );
    const rest = restOf(range, entries, this.#limit);
    const last = entries.at(-1)?.[0] ?? '';
    this.#remainingRange = rest !== null && this.#isReverse ? { from: range.from, to: last } : rest;
    this.#limit = Math.min(maxPairs, 2 * this.#limit);
    this.#entries = entries;
    this.#at = 1;
    return entries[0]?.[1];
  }
}

/** Copies a substring, because a V8 string slice would keep the whole original key or value in memory. */
export const copyString = (slice: string): string =>
  Buffer.from(slice, 'latin1').toString('latin1');
