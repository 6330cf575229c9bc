/**
 * A sorted map with a hash table beside its tree. A search in a large tree loads some twenty keys from all
 * over the memory. The table finds a key at once, and its value can be replaced without touching the tree.
 */

import { MemoryMap } from './memory-map.ts';
import type { Change, Entries, KeyRange, OrderedMap, View } from './ordered-map.ts';

/** What the tree and the table have for a key. */
export interface Cell<Value> {
  /** The tree's `owner` when the cell was made. If that has changed, a view may have the cell. */
  readonly owner: object;
  value: Value;
}

/** V8 rebuilds a table at once when it grows. For more keys, that would block the event loop. */
const defaultMaxHashed = 2 ** 17;

/** V8 hashes only the length of a longer text, so such keys would collide. (`String::kMaxHashCalcLength`) */
const maxKeyLength = 16_383;

export interface HashedMapOptions<Value> {
  /** An empty tree. The caller may read and share it, but not write it. */
  readonly tree?: MemoryMap<Cell<Value>>;
  /** Called for a write that the tree does not notice. */
  readonly onReplaced?: (key: string, cell: Cell<Value>) => void;
  /** Further keys are only in the tree. */
  readonly maxHashed?: number;
}

export class HashedMap<Value> implements OrderedMap<Value> {
  readonly #tree: MemoryMap<Cell<Value>>;
  readonly #table = new Map<string, Cell<Value>>();
  readonly #onReplaced: HashedMapOptions<Value>['onReplaced'];
  readonly #maxHashed: number;

  constructor({ tree, onReplaced, maxHashed }: HashedMapOptions<Value> = {}) {
    this.#tree = tree ?? new MemoryMap();
    this.#onReplaced = onReplaced;
    this.#maxHashed = maxHashed ?? defaultMaxHashed;
  }

  get #hasHashedAll(): boolean {
    return this.#table.size === this.#tree.size;
  }

  get(key: string): Value | undefined {
    const cell = this.#table.get(key);
    return (cell !== undefined || this.#hasHashedAll ? cell : this.#tree.get(key))?.value;
  }

  read(range: KeyRange, limit: number, isReverse = false): Entries<Value> {
    return valuesIn(this.#tree.read(range, limit, isReverse));
  }

  count(range: KeyRange): number {
    return this.#tree.count(range);
  }

  view(): View<Value> {
    const { get, read, count } = this.#tree.view();
    return {
      get: (key) => get(key)?.value,
      read: (range, limit, isReverse) => valuesIn(read(range, limit, isReverse)),
      count,
    };
  }

  set(key: string, value: Value): void {
    const tree = this.#tree;
    const table = this.#table;
    const { owner } = tree;
    const known = table.get(key);
    if (known?.owner === owner) {
      known.value = value;
      return this.#onReplaced?.(key, known);
    }
    const cell = { owner, value };
    if (known === undefined && this.#hasHashedAll) tree.add(key, cell);
    else tree.set(key, cell);
    const hasRoom = table.size < this.#maxHashed && key.length <= maxKeyLength;
    if (known !== undefined || hasRoom) table.set(key, cell);
  }

  add(key: string, value: Value): void {
    this.set(key, value);
  }

  write(changes: readonly Change<Value>[]): void {
    for (const [key, value] of changes) {
      if (value === undefined) this.delete(key);
      else this.set(key, value);
    }
  }

  delete(key: string): void {
    this.#table.delete(key);
    this.#tree.delete(key);
  }
}

const valuesIn = <Value>(cells: Entries<Cell<Value>>): Entries<Value> =>
  cells.map(([key, { value }]) => [key, value]);
