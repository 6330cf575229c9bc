/**
 * A Map for short-lived entries, such as pending requests.
 *
 * V8's Map repeatedly rehashes into a new table as entries are added and deleted, and each old table links to the next.
 * Once one such table is promoted to the old generation, it retains all later tables and their contents until the next
 * full collection. A busy node then spends up to half of its time in the garbage collector. So this class
 * periodically switches to a new Map, which no earlier table links to.
 */
export class TransientMap<Key, Value> {
  #map: Map<Key, Value>;
  /**
   * The number of deletions since the Map was last replaced. It starts at the threshold, so that the replacement code
   * runs once before V8 optimizes the callers.
   */
  #deletions = minDeletions;

  constructor(entries: Iterable<readonly [Key, Value]> = []) {
    this.#map = new Map(entries);
  }

  get size(): number {
    return this.#map.size;
  }

  get(key: Key): Value | undefined {
    return this.#map.get(key);
  }

  has(key: Key): boolean {
    return this.#map.has(key);
  }

  set(key: Key, value: Value): void {
    this.#map.set(key, value);
  }

  /** Deletes an entry, and returns whether it existed. */
  delete(key: Key): boolean {
    if (!this.#map.delete(key)) return false;
    if (++this.#deletions > minDeletions + this.#map.size) {
      this.#map = new Map(this.#map);
      this.#deletions = 0;
    }
    return true;
  }

  clear(): void {
    this.#map = new Map();
  }

  /** The keys in insertion order, as with a Map. */
  keys(): IterableIterator<Key> {
    return this.#map.keys();
  }

  values(): IterableIterator<Value> {
    return this.#map.values();
  }

  [Symbol.iterator](): IterableIterator<[Key, Value]> {
    return this.#map[Symbol.iterator]();
  }
}

/** The Map is replaced after `minDeletions + map.size` deletions, which amortizes the cost of copying it. */
const minDeletions = 1000;
