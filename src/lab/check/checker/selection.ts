/** Selects the search states that the beam search keeps. */

import type { Configuration } from './configuration.ts';
import type { State } from './register.ts';
import type { InFlightStep } from './segments.ts';

/** The number of upcoming completions that the heuristic considers. */
const horizon = 32;

/**
 * Picks the `count` search states most likely to lead to a linearization. This is a heuristic, and a wrong choice makes
 * the search backtrack. It prefers:
 *
 * - states that have used few indeterminate operations, because they have more of them left;
 * - states that have already linearized the operations that complete soonest, because there are few chances left to
 *   place those operations;
 * - a mix of register values, because states with the same value tend to fail together.
 */
export function selectMostPromising(
  configurations: readonly Configuration[],
  count: number,
  completing: Iterable<InFlightStep>,
): readonly Configuration[] {
  if (configurations.length <= count) return configurations;
  const next = [...completing]
    .sort((a, b) => a.step.completed - b.step.completed)
    .slice(0, horizon);
  const rated = configurations.map((it) => ({ it, urgency: urgencyOf(it, next), rankInState: 0 }));
  rated.sort((a, b) => a.it.cost - b.it.cost || a.urgency - b.urgency);
  const countsByState = new Map<State, number>();
  for (const one of rated) {
    one.rankInState = countsByState.get(one.it.state) ?? 0;
    countsByState.set(one.it.state, one.rankInState + 1);
  }
  rated.sort((a, b) => a.rankInState - b.rankInState);
  return rated.slice(0, count).map(({ it }) => it);
}

function urgencyOf({ done }: Configuration, next: readonly InFlightStep[]): number {
  let urgency = 0;
  let segments = 0;
  for (const { bit } of next) {
    segments += 1;
    if ((done & bit) === 0n) urgency += 1 / segments;
  }
  return urgency;
}
