/** Generates small random histories, and checks them for linearizability by trying every order. */

import type { AnsweredCall, Call } from '../../../../src/lab/check/checker/calls.ts';
import { nextInteger, type Random } from '../../../../src/raft/index.ts';

/** Generates three to seven randomly overlapping operations, sorted by invocation time. */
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
  /** The history positions between which the operation must take effect. */
  readonly from: number;
  readonly to: number;
  /** Whether the operation's outcome is unknown. */
  readonly mayBeLeftOut: boolean;
  /** Returns the state after the operation, or undefined if the operation is impossible in the given state. */
  readonly after: (state: State) => State | undefined;
}

/** Whether the steps are linearizable: some order of them is legal and respects real time (Herlihy & Wing 1990). */
export function hasLinearization<State>(state: State, steps: readonly Step<State>[]): boolean {
  if (steps.every(({ mayBeLeftOut }) => mayBeLeftOut)) return true;
  const firstEnd = Math.min(...steps.map(({ to }) => to));
  return steps.some((step) => {
    const after = step.from > firstEnd ? undefined : step.after(state);
    const others = steps.filter((other) => other !== step);
    return after !== undefined && hasLinearization(after, others);
  });
}

/** Converts a successful or indeterminate operation into a step for the brute-force search. */
export function stepOf<State>(
  { invoked, completed, outcome }: Call,
  after: Step<State>['after'],
): Step<State> {
  const isOk = outcome === 'ok' && completed !== undefined;
  const to = isOk ? completed.rank : Number.POSITIVE_INFINITY;
  return { from: invoked.rank, to, mayBeLeftOut: !isOk, after };
}
