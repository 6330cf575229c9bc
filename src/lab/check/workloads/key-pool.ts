/**
 * The keys that a workload currently uses, as in Maelstrom's transactional workloads. After a fixed number of writes, a
 * key is replaced by a new one, which keeps lists and version histories short. Keys are picked with an exponential
 * distribution, so that some are contended and others are not.
 */

import type { Rng } from '../../model/rng.ts';

interface ActiveKey {
  readonly key: number;
  writes: number;
}

export class KeyPool {
  readonly #rng: Rng;
  readonly #writesPerKey: number;
  readonly #active: ActiveKey[];
  #nextKey: number;

  constructor(rng: Rng, keyCount: number, writesPerKey: number) {
    this.#rng = rng;
    this.#writesPerKey = writesPerKey;
    this.#active = Array.from({ length: keyCount }, (_, key) => ({ key, writes: 0 }));
    this.#nextKey = keyCount;
  }

  get keys(): readonly number[] {
    return this.#active.map(({ key }) => key);
  }

  /** Picks a random key to read. */
  pickReadKey(): number {
    return this.#active[this.#pickSlot()]?.key ?? 0;
  }

  /** Picks a random key to write, and returns it with its next unused value (1, 2 and so on). */
  pickWrite(): { readonly key: number; readonly value: number } {
    const slot = this.#pickSlot();
    const active = this.#active[slot];
    if (active === undefined)
      throw new Error(`slot ${slot} is out of range for a pool of ${this.#active.length} keys`);
    active.writes++;
    if (active.writes >= this.#writesPerKey) {
      this.#active[slot] = { key: this.#nextKey++, writes: 0 };
    }
    return { key: active.key, value: active.writes };
  }

  /** Picks a random index into the key pool: the last with probability 1/2, the previous with 1/4, and so on. */
  #pickSlot(): number {
    const count = this.#active.length;
    let slot = count - 1;
    while (this.#rng.chance(0.5)) slot = slot === 0 ? count - 1 : slot - 1;
    return slot;
  }
}
