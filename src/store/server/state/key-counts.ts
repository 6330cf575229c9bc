/**
 * Knows how many keys there are between some of them, about one in a thousand. So a range is counted by
 * looking at its two ends only, however many keys are between them.
 *
 * All keys are counted in the background when the first range is. Later, parts that have grown are
 * divided. Until a part is counted, the changes since then are noted, and added afterwards.
 */

import { MemoryMap } from '../../mvcc/memory-map.ts';
import { type Entries, type KeyRange, restOf, type View } from '../../mvcc/ordered-map.ts';
import { pauses } from './pauses.ts';

/** How many keys a new part has, and how many make it too large. */
const partKeys = 1000;
const mostKeys = 4000;

/** A key that was added (1) or deleted (-1). */
type CountChange = readonly [key: string, change: number];

export class KeyCounts {
  readonly #keys: () => View<unknown>;
  /** The number of keys from each of these on, and before the next. */
  readonly #parts = new MemoryMap<number>();
  #state: 'new' | 'begun' | 'complete' = 'new';
  /** What has changed since a part is being counted; null when none is. */
  #since: CountChange[] | null = null;

  /** @param keys returns the present keys */
  constructor(keys: () => View<unknown>) {
    this.#keys = keys;
  }

  /** Notes changes that the keys have already. Otherwise a part that is divided now would miss them. */
  note(changes: readonly CountChange[]): void {
    if (this.#state === 'new') return;
    let largest = '';
    let most = 0;
    for (const [key, change] of changes) {
      this.#since?.push([key, change]);
      const [from, count] = this.#add(key, change);
      if (count >= most) [largest, most] = [from, count];
    }
    if (this.#state !== 'complete' || this.#since !== null) return;
    if ((this.#parts.get(largest) ?? 0) > mostKeys) void this.#divide(largest);
  }

  #add(key: string, change: number): readonly [from: string, count: number] {
    const [part] = this.#parts.read({ from: '', to: `${key}\0` }, 1, true);
    const [from, before] = part ?? ['', 0];
    const count = before + change;
    // An empty part belongs to the one before it, unless that is being counted.
    const isNeeded = count > 0 || from === '' || this.#since !== null;
    this.#parts.write([[from, isNeeded ? count : undefined]]);
    return [from, count];
  }

  /** Counts a part key by key, and makes smaller ones of it. */
  async #divide(from: string): Promise<void> {
    const since: CountChange[] = [];
    this.#since = since;
    const [next] = this.#parts.read({ from: `${from}\0`, to: null }, 1);
    const end = next?.[0] ?? null;
    const found: [string, number][] = [];
    const pause = pauses();
    try {
      const keys = this.#keys();
      for (let rest: KeyRange | null = { from, to: end }; rest !== null; ) {
        const entries: Entries<unknown> = await keys.read(rest, partKeys);
        found.push([rest.from, entries.length]);
        rest = restOf(rest, entries, partKeys);
        await pause();
      }
    } catch {
      // The disk could not be read. The next count, or the next change of this part, tries again.
      if (this.#state === 'begun') this.#state = 'new';
      this.#since = null;
      return;
    }
    this.#since = null;
    this.#parts.write(found);
    for (const [key, change] of since) {
      if (key >= from && (end === null || key < end)) this.#add(key, change);
    }
    this.#state = 'complete';
  }

  /** Returns a function that counts what there is now, also later. */
  view(): View<unknown>['count'] {
    const keys = this.#keys();
    const parts = this.#state === 'complete' ? this.#parts.view() : null;
    return (range) => {
      if (this.#state === 'new') {
        this.#state = 'begun';
        void this.#divide('');
      }
      return parts === null ? keys.count(range) : countByParts(keys, parts, range);
    };
  }
}

function countByParts(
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
    // The last part may go on behind the range.
    ...(to === null ? [] : [keys.count({ from: last[0], to })]),
  ];
  if (ends.every((end) => typeof end === 'number')) return ends.reduce((a, b) => a + b, whole);
  return Promise.all(ends).then((counts) => counts.reduce((a, b) => a + b, whole));
}
