/**
 * Minimizes a failing cluster run by removing steps, first in large groups and then one by one. The returned run was
 * actually observed to fail, even if the program is nondeterministic.
 */

import { deltaDebug } from '../../../../common/delta-debug.ts';
import type { Plan, Step } from './plan.ts';
import type { FailedRun, Outcome } from './run.ts';

/** The shrinker first tries to remove all steps of each of these kinds, because many failures do not need them. */
const removableKinds: readonly Step['kind'][] = [
  'inspect',
  'compact',
  'weather',
  'trap',
  'pause',
  'partition',
  'crash',
  'request',
];

/**
 * Returns the smallest run found that violates the same rule as `failure`. Stops trying once the reruns have processed
 * about `maxWork` messages in total.
 */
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
    if (outcome.failure?.violation.rule !== failure.violation.rule) return false;
    best = outcome.failure;
    return true;
  };
  const removeAll = async (kind: Step['kind']): Promise<boolean> => {
    const steps = best.plan.steps.filter((step) => step.kind !== kind);
    return steps.length < best.plan.steps.length && attempt({ steps });
  };

  for (let before = Number.POSITIVE_INFINITY; best.plan.steps.length < before;) {
    before = best.plan.steps.length;
    if (best.plan.nodeCount > 3) await attempt({ nodeCount: 3 });
    for (const kind of removableKinds) await removeAll(kind);
    await deltaDebug(
      () => best.plan.steps,
      (steps) => attempt({ steps }),
    );
  }
  return best;
}
