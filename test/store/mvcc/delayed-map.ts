/** A map whose every read takes time, as one on a disk may. What was not prepared cannot be read. */

import { MemoryMap } from '../../../src/store/mvcc/memory-map.ts';
import type {
  Change,
  Entries,
  KeyRange,
  Needs,
  OrderedMap,
  View,
} from '../../../src/store/mvcc/ordered-map.ts';

const later = <Value>(value: () => Value): Promise<Value> =>
  new Promise((resolve) => setImmediate(() => resolve(value())));

export class DelayedMap<Value> implements OrderedMap<Value> {
  readonly #map = new MemoryMap<Value>();
  #needs: Needs = { keys: new Set(), ranges: [] };
  preparations = 0;

  async prepare(needs: Needs): Promise<void> {
    this.preparations++;
    await later(() => {
      this.#needs = needs;
    });
  }

  #check({ from, to }: KeyRange): void {
    const isLoaded = this.#needs.ranges.some(
      (range) => range.from <= from && (range.to === null || (to !== null && to <= range.to)),
    );
    const isKey = to === `${from}\0` && this.#needs.keys.has(from);
    if (!isLoaded && !isKey) throw new Error(`${JSON.stringify({ from, to })} was not prepared`);
  }

  get(key: string): Value | undefined {
    this.#check({ from: key, to: `${key}\0` });
    return this.#map.get(key);
  }

  read(range: KeyRange, limit: number, isReverse?: boolean): Entries<Value> {
    this.#check(range);
    return this.#map.read(range, limit, isReverse);
  }

  count(range: KeyRange): number {
    return this.#map.count(range);
  }

  set(key: string, value: Value): void {
    this.#map.set(key, value);
  }

  write(changes: readonly Change<Value>[]): void {
    this.#map.write(changes);
  }

  view(): View<Value> {
    const view = this.#map.view();
    return {
      read: (range, limit, isReverse, maxBytes) =>
        later(() => {
          // As if each entry had half of these bytes.
          const isCut = maxBytes !== undefined && limit > 2;
          const entries = view.read(range, isCut ? 2 : limit, isReverse) as Entries<Value>;
          return Object.assign([...entries], { isCut: isCut && entries.length === 2 });
        }),
      count: (range) => later(() => view.count(range) as number),
    };
  }
}
