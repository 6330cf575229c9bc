/**
 * Makes a failing run smaller: leaves out steps, first many at a time, then one by one. The result is always a run that
 * has really failed, even if the program is nondeterministic.
 */

import { deltaDebug } from '../../../../common/delta-debug.ts';
import type { Plan, Step } from './plan.ts';
import type { FailedRun, Outcome } from './run.ts';

/** Step kinds that can often be removed entirely. */
const kinds: readonly Step['kind'][] = [
  'inspect',
  'compact',
  'weather',
  'trap',
  'pause',
  'partition',
  'crash',
  'request',
];

/** @param maxWork the work budget; no new run starts after it is spent */
export async function shrink(
  failure: FailedRun,
  run: (plan: Plan) => Promise<Outcome>,
  maxWork: number,
): Promise<FailedRun> {
  let best = failure;
  let workLeft = maxWork;
  const attempt = async (change: Partial<Plan>): Promise<boolean> => {
    if (workLeft <= 0) return false;
    const outcome = await run({ ...best.plan, ...change });
    workLeft -= outcome.work;
    if (outcome.failure?.mistake.rule !== failure.mistake.rule) return false;
    best = outcome.failure;
    return true;
  };
  const leaveOut = async (kind: Step['kind']): Promise<boolean> => {
    const steps = best.plan.steps.filter((step) => step.kind !== kind);
    return steps.length < best.plan.steps.length && attempt({ steps });
  };

  for (let before = Number.POSITIVE_INFINITY; best.plan.steps.length < before; ) {
    before = best.plan.steps.length;
    if (best.plan.nodeCount > 3) await attempt({ nodeCount: 3 });
    for (const kind of kinds) await leaveOut(kind);
    await deltaDebug(
      () => best.plan.steps,
      (steps) => attempt({ steps }),
    );
  }
  return best;
}
