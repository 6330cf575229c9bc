/**
 * Finds the watches whose range contains a key.
 *
 * Most watches cover one key or one prefix. Both are found by looking up the changed key and its prefixes, so their
 * number does not matter. Other ranges are tried one by one.
 */

import { afterPrefix } from '../../api/prefix.ts';
import type { KeyRange } from '../../mvcc/ordered-map.ts';

export class WatchIndex<Watch extends KeyRange> {
  readonly #byKey = new Map<string, Set<Watch>>();
  readonly #byPrefix = new Map<string, Set<Watch>>();
  /** How many prefixes have each length. */
  readonly #lengths = new Map<number, number>();
  readonly #others = new Set<Watch>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  add(watch: Watch): void {
    this.#size++;
    const group = this.#groupOf(watch);
    if (group === null) return void this.#others.add(watch);
    const existing = group.get(watch.from);
    if (existing !== undefined) return void existing.add(watch);
    group.set(watch.from, new Set([watch]));
    if (group === this.#byPrefix) this.#countLength(watch.from.length, 1);
  }

  delete(watch: Watch): boolean {
    const group = this.#groupOf(watch);
    const set = group === null ? this.#others : group.get(watch.from);
    if (set?.delete(watch) !== true) return false;
    this.#size--;
    if (set.size > 0 || group === null) return true;
    group.delete(watch.from);
    if (group === this.#byPrefix) this.#countLength(watch.from.length, -1);
    return true;
  }

  /** The map that indexes this watch, or null if its range is neither a single key nor a prefix. */
  #groupOf({ from, to }: Watch): Map<string, Set<Watch>> | null {
    if (to === `${from}\0`) return this.#byKey;
    return from !== '' && afterPrefix(from) === to ? this.#byPrefix : null;
  }

  #countLength(length: number, change: number): void {
    const count = (this.#lengths.get(length) ?? 0) + change;
    if (count === 0) this.#lengths.delete(length);
    else this.#lengths.set(length, count);
  }

  /** Calls `visit` for each watch whose range has the key. */
  find(key: string, visit: (watch: Watch) => void): void {
    this.#byKey.get(key)?.forEach(visit);
    for (const length of this.#lengths.keys()) {
      if (length <= key.length) this.#byPrefix.get(key.slice(0, length))?.forEach(visit);
    }
    for (const watch of this.#others) {
      if (watch.from <= key && (watch.to === null || key < watch.to)) visit(watch);
    }
  }

  all(): Watch[] {
    const groups = [...this.#byKey.values(), ...this.#byPrefix.values(), this.#others];
    return groups.flatMap((group) => [...group]);
  }
}
