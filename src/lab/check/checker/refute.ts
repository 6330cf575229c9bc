/** Proves from nearby history alone that a segment cannot be linearized. */

import { initialConfiguration } from './configuration.ts';
import type { SearchBudget } from './explore.ts';
import { initialState, type State, type Step } from './register.ts';
import { type HistorySegment, inFlightAt, scheduleOf } from './segments.ts';
import { Walk } from './walk.ts';

/** The assumptions and limits of a refutation. */
export interface Attempt {
  /** How many segments before the invocation of the completing step to begin. */
  readonly segmentsBefore: number;
  /** See `SearchLimits`. */
  readonly reusePending: boolean;
  readonly meter: SearchBudget;
}

/**
 * Tries to prove that the history has no valid order up to and including the segment at which walks got stuck.
 *
 * The proof starts shortly before the completing step was invoked, with the most permissive assumptions. The register
 * may hold any written value. Of the steps in flight, observations are done, writes can be inserted or still be used,
 * and a cas may happen at any later time, or never. This covers the configuration of every valid order. So if every
 * path from there fails at the segment, no valid order exists.
 *
 * Returns the states that the register can hold when the step completes, or undefined if the proof fails.
 */
export function refute(
  segments: readonly HistorySegment[],
  stuck: number,
  { segmentsBefore, reusePending, meter }: Attempt,
): ReadonlySet<State> | undefined {
  const completes = segments[stuck]?.completes;
  const invoked = segments.findIndex((it) => it.arrivals.some((flight) => flight === completes));
  const begin = Math.max(0, invoked - Math.ceil(segmentsBefore));
  const steps = stepsBetween(segments, begin, stuck);
  const shadow = (segments[begin - 1]?.rank ?? -1) + 1;
  const starts = statesBefore(segments, begin, steps).map((state) => ({
    ...initialConfiguration,
    state,
    shadow,
  }));
  const excerpt = scheduleOf(steps).segments;
  const end = excerpt.findIndex((it) => it.completes.step === completes?.step);
  const walk = new Walk(excerpt, 0, starts, true, meter);
  const unbounded = Number.POSITIVE_INFINITY;
  const pace = { pendingMax: unbounded, reusePending, width: unbounded };
  while (walk.at <= end) {
    if (walk.step(pace)) continue;
    return walk.at === end && walk.complete ? walk.possible : undefined;
  }
  return undefined;
}

/**
 * Returns the steps in flight at segment `begin`, with permissive assumptions, and those invoked up to segment `end`.
 */
function stepsBetween(
  segments: readonly HistorySegment[],
  begin: number,
  end: number,
): readonly Step[] {
  const before = [...inFlightAt(segments, begin)].flatMap(({ step }) => {
    if (step.kind === 'observation') return [];
    return step.kind === 'cas' ? [{ ...step, completed: Number.POSITIVE_INFINITY }] : [step];
  });
  const arriving = segments.slice(begin, end + 1).flatMap((it) => it.arrivals);
  return [...before, ...arriving.map((it) => it.step)];
}

/** The possible states of the register before a segment. One state stands for all that no later step expects. */
function statesBefore(
  segments: readonly HistorySegment[],
  begin: number,
  next: readonly Step[],
): readonly State[] {
  const written = new Set([initialState]);
  for (const { arrivals } of segments.slice(0, begin)) {
    for (const { step } of arrivals) if (step.result !== undefined) written.add(step.result);
  }
  const sought = new Set<State>();
  for (const { sees } of next) {
    if (sees === 'any') return [...written];
    for (const state of sees) sought.add(state);
  }
  const unsought = [...written].find((it) => !sought.has(it));
  return [...written].filter((it) => sought.has(it) || it === unsought);
}
