/** Prefix sums over a counter's add operations, to get the total at any point in the history without a full scan. */

import { firstAbove } from '../../model/collections.ts';
import { endRank } from './calls.ts';
import type { CounterAdd } from './counter.ts';

/**
 * Totals for a set of add operations: their count, the sum of all deltas, and the sums of the negative and positive
 * deltas.
 */
export interface Sums {
  readonly count: number;
  readonly sum: number;
  readonly negative: number;
  readonly positive: number;
}

const emptySums: Sums = { count: 0, sum: 0, negative: 0, positive: 0 };

export class AddSums {
  /** All add operations, sorted by invocation time. */
  readonly #adds: readonly CounterAdd[];
  readonly #sumsByInvocation: readonly Sums[];
  /** The acknowledged add operations, sorted by completion time. */
  readonly #acknowledged: readonly CounterAdd[];
  readonly #sumsByCompletion: readonly Sums[];
  /** The add operations with an unknown outcome, sorted by invocation time. */
  readonly #indeterminate: readonly CounterAdd[];

  /** @param adds the add operations that did not fail, sorted by invocation time */
  constructor(adds: readonly CounterAdd[]) {
    this.#adds = adds;
    this.#sumsByInvocation = prefixSums(adds);
    const isCertain = (add: CounterAdd): boolean => endRank(add) < Number.POSITIVE_INFINITY;
    this.#acknowledged = adds.filter(isCertain).sort((a, b) => endRank(a) - endRank(b));
    this.#sumsByCompletion = prefixSums(this.#acknowledged);
    this.#indeterminate = adds.filter((add) => !isCertain(add));
  }

  /** Returns the totals of the add operations invoked before history position `rank`. */
  invokedBefore(rank: number): Sums {
    return this.#sumsByInvocation[this.#countInvokedBefore(rank)] ?? emptySums;
  }

  /** Returns the totals of the add operations acknowledged before history position `rank`. */
  endedBefore(rank: number): Sums {
    return this.#sumsByCompletion[this.#countEndedBefore(rank)] ?? emptySums;
  }

  /**
   * Returns the totals of the add operations invoked after history position `after` and acknowledged before `before`.
   */
  within(after: number, before: number): Sums {
    const invoked = this.#adds.slice(
      this.#countInvokedBefore(after),
      this.#countInvokedBefore(before),
    );
    return prefixSums(invoked.filter((add) => endRank(add) < before)).at(-1) ?? emptySums;
  }

  /**
   * Returns the add operations that were invoked before history position `invokedBefore` and were still unacknowledged
   * at position `notEndedBefore`. Returns null if there are more than `max`.
   */
  unacknowledged(
    invokedBefore: number,
    notEndedBefore: number,
    max: number,
  ): readonly CounterAdd[] | null {
    const all = this.invokedBefore(invokedBefore).count - this.endedBefore(notEndedBefore).count;
    if (all > max) return null;
    const unacknowledged = this.#indeterminate.filter(
      ({ invoked }) => invoked.rank < invokedBefore,
    );
    for (let at = this.#countEndedBefore(notEndedBefore); unacknowledged.length < all; at++) {
      const add = this.#acknowledged[at];
      if (add === undefined) break;
      if (add.invoked.rank < invokedBefore) unacknowledged.push(add);
    }
    return unacknowledged;
  }

  #countInvokedBefore(rank: number): number {
    return partitionPoint(this.#adds, ({ invoked }) => invoked.rank < rank);
  }

  #countEndedBefore(rank: number): number {
    return partitionPoint(this.#acknowledged, (add) => endRank(add) < rank);
  }
}

/** Returns an array whose element i holds the totals of the first i add operations. */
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
