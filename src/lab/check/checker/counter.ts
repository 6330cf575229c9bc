/**
 * Checks an eventually consistent counter. After all faults have ended and a recovery period has passed, a read must
 * equal the sum of all acknowledged adds plus any subset of the indeterminate adds. Earlier reads may miss any adds,
 * but must be within the range of sums of the adds invoked so far. For linearizable counters, see counter-order.ts.
 */

import type { AnsweredCall, Call } from './calls.ts';
import { isReachable, type Range, reachableSums } from './reachable-sums.ts';

/** An add operation. */
export interface CounterAdd extends Call {
  /** The integer to add. */
  readonly delta: number;
}

/** A read with its result. */
export interface CounterRead extends AnsweredCall {
  /** The integer that was read. */
  readonly value: number;
}

/** All operations on one counter. */
export interface CounterHistory {
  /** All add operations, whatever their outcome, sorted by invocation time. */
  readonly adds: readonly CounterAdd[];
  /** The reads that received a reply, sorted by invocation time. */
  readonly reads: readonly CounterRead[];
}

/**
 * A final read with an impossible value: no subset of the indeterminate adds, together with all acknowledged adds, sums
 * to that value.
 */
export interface WrongSum {
  readonly read: CounterRead;
  /** The sum of only the acknowledged adds. */
  readonly acknowledged: number;
}

/** A read whose value is outside the range of possible sums, given the adds invoked before the read completed. */
export interface ImpossibleValue {
  readonly read: CounterRead;
  readonly possible: Range;
}

/** The anomalies found in a counter's history, and the precision of the check. */
export interface CounterFindings {
  /** The sum of all adds that were acknowledged. */
  readonly acknowledged: number;
  /** The number of adds with an unknown outcome. */
  readonly uncertain: number;
  /** The sorted ranges of values that a final read may return. If `isExact` is false, these are only outer bounds. */
  readonly acceptable: readonly Range[];
  readonly isExact: boolean;
  readonly finalReads: readonly CounterRead[];
  readonly wrong: readonly WrongSum[];
  readonly impossible: readonly ImpossibleValue[];
  /** Whether the final reads disagree, although each value is possible on its own. */
  readonly isDisputed: boolean;
}

/** Checks a counter for eventual consistency. Use `findCounterDisorder` to check linearizability. */
export function checkCounter({ adds, reads }: CounterHistory): CounterFindings {
  const uncertain = adds.filter(({ outcome }) => outcome === 'info' || outcome === 'open');
  const acknowledged = adds
    .filter(({ outcome }) => outcome === 'ok')
    .reduce((sum, { delta }) => sum + delta, 0);
  const acceptable = reachableSums(
    acknowledged,
    uncertain.map(({ delta }) => delta),
  );
  const finalReads = reads.filter(({ isFinal }) => isFinal);
  const wrong = finalReads
    .filter(({ value }) => !isReachable(acceptable, value))
    .map((read) => ({ read, acknowledged }));
  return {
    acknowledged,
    uncertain: uncertain.length,
    acceptable: acceptable.ranges,
    isExact: acceptable.isExact,
    finalReads,
    wrong,
    impossible: impossibleValues({ adds, reads }),
    isDisputed: wrong.length === 0 && new Set(finalReads.map(({ value }) => value)).size > 1,
  };
}

/**
 * Finds reads whose value is outside the range of possible sums of the adds invoked so far. Skips the final reads,
 * which are checked more strictly.
 */
function impossibleValues({ adds, reads }: CounterHistory): ImpossibleValue[] {
  const possibleAdds = adds.filter(({ outcome }) => outcome !== 'fail');
  const found: ImpossibleValue[] = [];
  const possible = { from: 0, to: 0 };
  let next = 0;
  const readsByCompletion = [...reads].sort((a, b) => a.completed.rank - b.completed.rank);
  for (const read of readsByCompletion) {
    for (let add = possibleAdds[next]; add !== undefined; add = possibleAdds[++next]) {
      if (add.invoked.rank > read.completed.rank) break;
      possible.from += Math.min(0, add.delta);
      possible.to += Math.max(0, add.delta);
    }
    if (read.isFinal || (possible.from <= read.value && read.value <= possible.to)) continue;
    found.push({ read, possible: { ...possible } });
  }
  return found;
}
