/**
 * Finds reads that no linearizable counter can return.
 *
 * - A read must be the sum of all adds that were acknowledged before it began, and of some adds
 *   that may have taken effect before it ended. If these are few, every such sum is tried; if they
 *   are many, only bounds are checked.
 * - Between a read and a later one, the counter changes by all adds that began after the end of
 *   the first and were acknowledged before the second began, and by some adds that may have
 *   happened in between. This is checked by bounds. Each read is compared with the last few that
 *   had ended before it began.
 *
 * A history that passes may still not be linearizable: several reads can be possible
 * individually, but not together. But if the bounds show that a read is missing an acknowledged
 * add, or regresses, it is found. For a counter that only grows this is always the case when
 * every add has a known outcome.
 */

import { AddSums } from './add-sums.ts';
import type { CounterHistory, CounterRead } from './counter.ts';
import { isReachable, type Range, reachableSums } from './reachable-sums.ts';

/** A linearizability violation of a counter. */
export type CounterDisorder =
  /** The read is outside the `possible` range. `acknowledged` is the sum of the adds acknowledged before it. */
  | {
      readonly kind: 'stale';
      readonly read: CounterRead;
      readonly acknowledged: number;
      readonly possible: Range;
    }
  /** The value changed from the first read to the second by an impossible amount. */
  | {
      readonly kind: 'back';
      readonly reads: readonly [CounterRead, CounterRead];
      readonly possible: Range;
    }
  /** The value is within the bounds, but no combination of adds has this sum. */
  | { readonly kind: 'no-sum'; readonly read: CounterRead; readonly possible: Range };

/** The number of preceding reads that each read is compared with. */
const maxComparedReads = 16;

/**
 * The maximum number of adds with uncertain visibility for which a read is checked exactly. With more, the read's value
 * is checked only against the minimum and maximum sum.
 */
const maxExactAdds = 48;

/** Returns the first linearizability violation found in a counter's history, or null. */
export function findCounterDisorder(history: CounterHistory): CounterDisorder | null {
  const adds = new AddSums(history.adds.filter(({ outcome }) => outcome !== 'fail'));
  for (const read of history.reads) {
    const wrong = findWrongValue(read, adds);
    if (wrong !== null) return wrong;
  }
  const ended = history.reads.toSorted((a, b) => a.completed.rank - b.completed.rank);
  let before = 0;
  for (const read of history.reads) {
    while ((ended[before]?.completed.rank ?? Number.POSITIVE_INFINITY) < read.invoked.rank) {
      before++;
    }
    for (const earlier of ended.slice(Math.max(0, before - maxComparedReads), before)) {
      const possible = changeBetween(earlier, read, adds);
      const change = read.value - earlier.value;
      if (change < possible.from || change > possible.to) {
        return { kind: 'back', reads: [earlier, read], possible };
      }
    }
  }
  return null;
}

function findWrongValue(read: CounterRead, adds: AddSums): CounterDisorder | null {
  const { invoked, completed, value } = read;
  const invokedSums = adds.invokedBefore(completed.rank);
  const certain = adds.endedBefore(invoked.rank);
  const acknowledged = certain.sum;
  const possible = {
    from: acknowledged + invokedSums.negative - certain.negative,
    to: acknowledged + invokedSums.positive - certain.positive,
  };
  if (value < possible.from || value > possible.to) {
    return { kind: 'stale', read, acknowledged, possible };
  }
  const open = adds.unacknowledged(completed.rank, invoked.rank, maxExactAdds);
  if (open === null) return null;
  const sums = reachableSums(
    acknowledged,
    open.map(({ delta }) => delta),
  );
  return isReachable(sums, value) ? null : { kind: 'no-sum', read, possible };
}

/** Returns the range by which the counter may have changed between two reads. */
function changeBetween(first: CounterRead, second: CounterRead, adds: AddSums): Range {
  const invoked = adds.invokedBefore(second.completed.rank);
  const endedEarlier = adds.endedBefore(first.invoked.rank);
  const certain = adds.within(first.completed.rank, second.invoked.rank);
  return {
    from: certain.sum + invoked.negative - endedEarlier.negative - certain.negative,
    to: certain.sum + invoked.positive - endedEarlier.positive - certain.positive,
  };
}
