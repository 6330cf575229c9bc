/** Shrinks a failing run by removing as many steps, non-default thresholds and slow links as possible. */

import { deltaDebug } from '../../../src/common/delta-debug.ts';
import { drawPlan, type Selection } from './plan.ts';
import { type StoreResult, simulateStore } from './run.ts';
import { alwaysRandomized, randomizedNames } from './thresholds.ts';

export interface ShrunkRun {
  readonly selection: Required<Selection>;
  readonly result: StoreResult;
}

/** The search ends after this many runs. */
const maxRuns = 600;

/**
 * Shrinks a failing run by delta debugging. The result may not be minimal, because each removal changes the timing.
 *
 * @param failed a failing run of the complete plan. The shrunk run violates the same rule
 */
export async function shrinkRun(failed: StoreResult): Promise<ShrunkRun> {
  const { seed, violation } = failed;
  const plan = drawPlan(seed);
  const steps = plan.steps.map(({ number }) => number);
  const links = [...plan.network.links.keys()];
  const thresholds = randomizedNames.filter((name) => !alwaysRandomized.includes(name));
  let best: ShrunkRun = { selection: { steps, thresholds, links }, result: failed };
  let runs = 0;
  const stillFails = async (change: Selection): Promise<boolean> => {
    if (++runs > maxRuns) return false;
    const selection = { ...best.selection, ...change };
    const result = await simulateStore(seed, selection);
    if (result.violation?.rule !== violation?.rule) return false;
    best = { selection, result };
    return true;
  };
  for (let before: ShrunkRun | null = null; before !== best;) {
    before = best;
    await deltaDebug(
      () => best.selection.steps,
      (kept) => stillFails({ steps: kept }),
    );
    await deltaDebug(
      () => best.selection.thresholds,
      (kept) => stillFails({ thresholds: kept }),
    );
    await deltaDebug(
      () => best.selection.links,
      (kept) => stillFails({ links: kept }),
    );
  }
  return best;
}
