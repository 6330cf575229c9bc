/** Selects the configurations to keep when there are too many. */

import type { Configuration } from './configuration.ts';
import type { State } from './register.ts';
import type { InFlightStep } from './segments.ts';

/** The number of upcoming completions that the heuristic considers. */
const horizon = 32;

/**
 * Picks the configurations that are most likely to pass the next segments. This is a heuristic: a wrong choice gets the
 * walk stuck.
 *
 * - **Least cost first.** An order that has used few pending steps has more of them left.
 * - **Least urgent first.** All completion times are known. A configuration that still lacks steps that complete soon
 *   has few ways to reach them. So the sooner a step completes, the higher its weight.
 * - **Diverse states.** Configurations of the same state tend to get stuck together, so the states take turns.
 */
export function mostPromising(
  configurations: readonly Configuration[],
  count: number,
  completing: Iterable<InFlightStep>,
): readonly Configuration[] {
  if (configurations.length <= count) return configurations;
  const next = [...completing]
    .sort((a, b) => a.step.completed - b.step.completed)
    .slice(0, horizon);
  const rated = configurations.map((it) => ({ it, urgency: urgencyOf(it, next), place: 0 }));
  rated.sort((a, b) => a.it.cost - b.it.cost || a.urgency - b.urgency);
  const places = new Map<State, number>();
  for (const one of rated) {
    one.place = places.get(one.it.state) ?? 0;
    places.set(one.it.state, one.place + 1);
  }
  rated.sort((a, b) => a.place - b.place);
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
