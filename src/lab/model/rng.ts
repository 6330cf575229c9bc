/** The seeded random choices of all fault planners, networks, disks and workloads. */

import { createRandom, nextFraction, nextInteger, type Random } from '../../raft/index.ts';

export class Rng {
  #random: Random;

  /** @param seed any number; only its low 32 bits are used */
  constructor(seed: number) {
    this.#random = createRandom(seed);
  }

  /** Continues as a new generator with this seed would. */
  reseed(seed: number): void {
    this.#random = createRandom(seed);
  }

  /** A number in [0, 1). */
  fraction(): number {
    return nextFraction(this.#random);
  }

  chance(probability: number): boolean {
    return this.fraction() < probability;
  }

  /** A number from 0 to twice the mean. */
  around(mean: number): number {
    return 2 * mean * this.fraction();
  }

  /** An integer from `min` to `end - 1`. */
  integer(min: number, end: number): number {
    return nextInteger(this.#random, min, end);
  }

  /** An integer from 0 to `end - 1`. */
  below(end: number): number {
    return this.integer(0, end);
  }

  /** An integer from `min` to `max`, inclusive. Each order of magnitude is equally likely. */
  between(min: number, max: number): number {
    return Math.floor((min + 1) * ((max + 2) / (min + 1)) ** this.fraction()) - 1;
  }

  /** One of `items`, which must not be empty. */
  pick<const Item>(items: readonly Item[]): Item {
    return items[this.below(items.length)] as Item;
  }

  /** A copy of `items` in random order. */
  shuffle<Item>(items: readonly Item[]): Item[] {
    const shuffled = [...items];
    for (let i = shuffled.length - 1; i > 0; i--) {
      const j = this.below(i + 1);
      [shuffled[i], shuffled[j]] = [shuffled[j] as Item, shuffled[i] as Item];
    }
    return shuffled;
  }

  times<Item>(count: number, generate: () => Item): Item[] {
    return Array.from({ length: count }, generate);
  }

  /** A seed for an independent generator. */
  seed(): number {
    return this.below(2 ** 31);
  }

  bytes(length: number): Buffer {
    const bytes = Buffer.allocUnsafe(length);
    // Use a cheap inline generator, because calling the main one for each byte would make filling a disk slow.
    for (let at = 0, state = this.seed(); at < length; at++) {
      state = (Math.imul(state, 1_664_525) + 1_013_904_223) | 0;
      bytes[at] = state >>> 24;
    }
    return bytes;
  }
}
