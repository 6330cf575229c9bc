/** Small histories of random calls, and a check that tries every order of them. */

import type { AnsweredCall, Call } from '../../../../src/lab/check/checker/calls.ts';
import { nextInteger, type Random } from '../../../../src/raft/index.ts';

/** Three to seven calls that overlap in any way, in the order of their invocations. */
export function overlappingCalls(random: Random): (AnsweredCall & { readonly outcome: 'ok' })[] {
  const count = nextInteger(random, 3, 8);
  const free = Array.from({ length: 2 * count }, (_, at) => at);
  const take = () => {
    const rank = free.splice(nextInteger(random, 0, free.length), 1)[0] ?? 0;
    return { rank, line: rank, index: undefined, timeNs: rank * 1e6 };
  };
  return Array.from({ length: count }, (_, process) => {
    const [a, b] = [take(), take()];
    const [invoked, completed] = a.rank < b.rank ? [a, b] : [b, a];
    return { process, isFinal: false, outcome: 'ok' as const, invoked, completed };
  }).sort((a, b) => a.invoked.rank - b.invoked.rank);
}

/** An operation that changes or checks a state. */
export interface Step<State> {
  /** The ranks between which it takes effect. */
  readonly from: number;
  readonly to: number;
  /** Whether the operation's outcome is unknown. */
  readonly mayBeLeftOut: boolean;
  /** The state after it; undefined when it cannot happen in this state. */
  readonly after: (state: State) => State | undefined;
}

/** Whether some order of the steps obeys real time (Herlihy & Wing 1990). */
export function canBeOrdered<State>(state: State, steps: readonly Step<State>[]): boolean {
  if (steps.every(({ mayBeLeftOut }) => mayBeLeftOut)) return true;
  const firstEnd = Math.min(...steps.map(({ to }) => to));
  return steps.some((step) => {
    const after = step.from > firstEnd ? undefined : step.after(state);
    const others = steps.filter((other) => other !== step);
    return after !== undefined && canBeOrdered(after, others);
  });
}

/** The step of a call that has not failed. */
export function stepOf<State>(
  { invoked, completed, outcome }: Call,
  after: Step<State>['after'],
): Step<State> {
  const isOk = outcome === 'ok' && completed !== undefined;
  const to = isOk ? completed.rank : Number.POSITIVE_INFINITY;
  return { from: invoked.rank, to, mayBeLeftOut: !isOk, after };
}
