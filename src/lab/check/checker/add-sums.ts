/** Prefix sums over a counter's adds, so that the sum up to any event needs no full scan. */

import { firstAbove } from '../../ground/collections.ts';
import { endRank } from './calls.ts';
import type { CounterAdd } from './counter.ts';

/** The sum of some adds, and the sums of the negative and of the positive ones among them. */
export interface Sums {
  readonly count: number;
  readonly sum: number;
  readonly negative: number;
  readonly positive: number;
}

const emptySums: Sums = { count: 0, sum: 0, negative: 0, positive: 0 };

export class AddSums {
  /** In the order of invocations. */
  readonly #adds: readonly CounterAdd[];
  readonly #untilInvoked: readonly Sums[];
  /** Acknowledged adds, in the order of their ends. */
  readonly #ended: readonly CounterAdd[];
  readonly #untilEnded: readonly Sums[];
  /** Adds with an unknown outcome, in the order of invocations. */
  readonly #uncertain: readonly CounterAdd[];

  /** @param adds in the order of invocations, without failed ones */
  constructor(adds: readonly CounterAdd[]) {
    this.#adds = adds;
    this.#untilInvoked = prefixSums(adds);
    const isCertain = (add: CounterAdd): boolean => endRank(add) < Number.POSITIVE_INFINITY;
    this.#ended = adds.filter(isCertain).sort((a, b) => endRank(a) - endRank(b));
    this.#untilEnded = prefixSums(this.#ended);
    this.#uncertain = adds.filter((add) => !isCertain(add));
  }

  /** The sums of the adds that were invoked before this rank. */
  invokedBefore(rank: number): Sums {
    return this.#untilInvoked[this.#placeInvoked(rank)] ?? emptySums;
  }

  /** The sums of the adds that were acknowledged before this rank. */
  endedBefore(rank: number): Sums {
    return this.#untilEnded[this.#placeEnded(rank)] ?? emptySums;
  }

  /** The sums of the adds that were invoked after one rank and acknowledged before another. */
  within(after: number, before: number): Sums {
    const invoked = this.#adds.slice(this.#placeInvoked(after), this.#placeInvoked(before));
    return prefixSums(invoked.filter((add) => endRank(add) < before)).at(-1) ?? emptySums;
  }

  /**
   * The adds that were invoked before one rank and not acknowledged before another; null when
   * there are more than `max`.
   */
  open(invokedBefore: number, notEndedBefore: number, max: number): readonly CounterAdd[] | null {
    const all = this.invokedBefore(invokedBefore).count - this.endedBefore(notEndedBefore).count;
    if (all > max) return null;
    const open = this.#uncertain.filter(({ invoked }) => invoked.rank < invokedBefore);
    for (let at = this.#placeEnded(notEndedBefore); open.length < all; at++) {
      const add = this.#ended[at];
      if (add === undefined) break;
      if (add.invoked.rank < invokedBefore) open.push(add);
    }
    return open;
  }

  #placeInvoked(rank: number): number {
    return partitionPoint(this.#adds, ({ invoked }) => invoked.rank < rank);
  }

  #placeEnded(rank: number): number {
    return partitionPoint(this.#ended, (add) => endRank(add) < rank);
  }
}

/** Sums of the first 0, 1, 2, … adds. */
function prefixSums(adds: readonly CounterAdd[]): Sums[] {
  const sums = [emptySums];
  let last = emptySums;
  for (const { delta } of adds) {
    last = {
      count: last.count + 1,
      sum: last.sum + delta,
      negative: last.negative + Math.min(0, delta),
      positive: last.positive + Math.max(0, delta),
    };
    sums.push(last);
  }
  return sums;
}

/** Binary search: counts the adds that satisfy `predicate`, which must form a prefix of the array. */
function partitionPoint(
  adds: readonly CounterAdd[],
  predicate: (add: CounterAdd) => boolean,
): number {
  return firstAbove(adds.length, (at) => {
    const add = adds[at];
    return add === undefined || !predicate(add);
  });
}
