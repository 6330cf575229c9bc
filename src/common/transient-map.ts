/**
 * A Map for entries that soon go again, such as open requests.
 *
 * V8's own Map moves to a new table again and again while entries come and go, and each table keeps a
 * link to the next. When the garbage collector has once taken such a table for long-lived, it keeps
 * all later ones and whatever was in them, until the next full collection. A busy node then spends up
 * to half of its time on requests that ended long ago. So this map begins a new Map now and then,
 * which no earlier table links to.
 */
export class TransientMap<Key, Value> {
  #map: Map<Key, Value>;
  /** The first new Map comes early, so that V8 has seen that branch before it compiles the callers. */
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

  /** False when there was no such entry. */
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

  /** In the order in which they were added, like those of a Map. */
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

/** After this many deletions, and as many as there are entries, a new Map is worth its cost. */
const minDeletions = 1000;
