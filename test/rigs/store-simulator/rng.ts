/** Seeded random choices. */

import { createRandom, nextFraction, nextInteger, type Random } from '../../../src/raft/index.ts';

export class Rng {
  readonly random: Random;

  constructor(seed: number) {
    this.random = createRandom(seed);
  }

  chance(probability: number): boolean {
    return nextFraction(this.random) < probability;
  }

  /** An integer from 0 to `end - 1`. */
  below(end: number): number {
    return nextInteger(this.random, 0, end);
  }

  /** An integer from `min` to `max`, inclusive. Each order of magnitude is equally likely. */
  between(min: number, max: number): number {
    return Math.floor((min + 1) * ((max + 2) / (min + 1)) ** nextFraction(this.random)) - 1;
  }

  pick<Item>(items: readonly Item[]): Item {
    return items[this.below(items.length)] as Item;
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
