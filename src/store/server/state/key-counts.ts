/**
 * Partitions the keyspace into parts of about `countedKeys` keys, and caches each part's key count. Counting a range
 * then scans only the parts at its two ends.
 *
 * At first, all keys are counted in the background. Later, parts that have grown are divided.
 * Changes that arrive while a part is being counted are recorded, and added afterwards.
 */

import type { EventLoop } from '../../../replica/event-loop.ts';
import { MemoryMap } from '../../mvcc/memory-map.ts';
import {
  type Entries,
  isIn,
  type KeyRange,
  type Releasable,
  restOf,
  type View,
} from '../../mvcc/ordered-map.ts';
import type { Thresholds } from '../../tuning/thresholds.ts';
import { pauses } from '../pauses.ts';

/** A key that was added (1) or deleted (-1). */
type CountChange = readonly [key: string, change: number];

/** Returns a view of the current keys. The caller must release it. */
type ViewKeys = () => Releasable & { readonly view: View<unknown> };

export class KeyCounts {
  readonly #keys: ViewKeys;
  readonly #thresholds: Thresholds;
  readonly #loop: EventLoop;
  /** Maps the first key of each keyspace partition to the number of keys in that partition. */
  readonly #partitions = new MemoryMap<number>();
  #state: 'new' | 'begun' | 'complete' = 'new';
  /** The keys added or deleted since the scan of a partition began; null when no scan is running. */
  #changesDuringScan: CountChange[] | null = null;

  constructor(keys: ViewKeys, thresholds: Thresholds, loop: EventLoop) {
    this.#thresholds = thresholds;
    this.#loop = loop;
    this.#keys = keys;
  }

  get isComplete(): boolean {
    return this.#state === 'complete';
  }

  /** Starts the initial count, unless it has already started. Until it completes, each count scans its whole range. */
  begin(): void {
    if (this.#state !== 'new') return;
    this.#state = 'begun';
    void this.#split('');
  }

  /**
   * Updates the key count. Call it only after the key was added or deleted, because this call may start a scan, which
   * would otherwise miss the change.
   */
  record(key: string, change: number): void {
    if (this.#state === 'new') return;
    this.#changesDuringScan?.push([key, change]);
    const [from, count] = this.#add(key, change);
    if (this.#state !== 'complete' || this.#changesDuringScan !== null) return;
    if (count <= 4 * this.#thresholds.countedKeys) return;
    this.#thresholds.onMode?.('a key count bucket is split');
    void this.#split(from);
  }

  #add(key: string, change: number): readonly [from: string, count: number] {
    const [part] = this.#partitions.read({ from: '', to: `${key}\0` }, 1, true);
    const [from, before] = part ?? ['', 0];
    const count = before + change;
    // Merge an empty partition into the previous one, unless a scan is running.
    const isNeeded = count > 0 || from === '' || this.#changesDuringScan !== null;
    if (isNeeded) this.#partitions.set(from, count);
    else this.#partitions.delete(from);
    return [from, count];
  }

  /** Scans the keyspace partition that begins at `from`, and splits it into smaller partitions. */
  async #split(from: string): Promise<void> {
    const since: CountChange[] = [];
    this.#changesDuringScan = since;
    const [next] = this.#partitions.read({ from: `${from}\0`, to: null }, 1);
    const end = next?.[0] ?? null;
    const { countedKeys, stepBytes } = this.#thresholds;
    let part: [from: string, count: number] = [from, 0];
    const found = [part];
    const pause = pauses(this.#loop);
    const { view: keys, release } = this.#keys();
    try {
      for (let rest: KeyRange | null = { from, to: end }; rest !== null;) {
        const entries: Entries<unknown> = await keys.read(rest, countedKeys, false, stepBytes);
        // Never create an empty trailing partition: it could start at the same key as the next partition, and overwrite
        // its count.
        if (part[1] >= countedKeys && entries.length > 0) {
          part = [rest.from, 0];
          found.push(part);
        }
        part[1] += entries.length;
        rest = restOf(rest, entries, countedKeys);
        await pause();
      }
    } catch {
      // The disk read failed. The scan is retried at the next count request, or the next change to this partition.
      if (this.#state === 'begun') this.#state = 'new';
      this.#changesDuringScan = null;
      return;
    } finally {
      release();
    }
    this.#changesDuringScan = null;
    for (const [first, count] of found) this.#partitions.set(first, count);
    for (const [key, change] of since) {
      if (isIn({ from, to: end }, key)) this.#add(key, change);
    }
    this.#state = 'complete';
  }

  /** Returns a function that counts the keys in a range, as of the time of this call. */
  view(keys: View<unknown>): View<unknown>['count'] {
    const parts = this.#state === 'complete' ? this.#partitions.view() : null;
    return (range) => {
      this.begin();
      return parts === null ? keys.count(range) : countByPartitions(keys, parts, range);
    };
  }
}

function countByPartitions(
  keys: View<unknown>,
  parts: View<number>,
  range: KeyRange,
): number | Promise<number> {
  const { from, to } = range;
  const within = parts.read(range, Number.POSITIVE_INFINITY) as Entries<number>;
  const [first] = within;
  const last = within.at(-1);
  if (first === undefined || last === undefined) return keys.count(range);
  let whole = to === null ? last[1] : 0;
  for (const [, count] of within) whole += count;
  whole -= last[1];
  const ends = [
    ...(from < first[0] ? [keys.count({ from, to: first[0] })] : []),
    // Scan the last partition, because it may extend beyond the range.
    ...(to === null ? [] : [keys.count({ from: last[0], to })]),
  ];
  if (ends.every((end) => typeof end === 'number')) return ends.reduce((a, b) => a + b, whole);
  return Promise.all(ends).then((counts) => counts.reduce((a, b) => a + b, whole));
}
