/** Reduces a failing run to few steps and few drawn thresholds, by delta debugging (Zeller and Hildebrandt, 2002). */

import { drawPlan, type Selection } from './plan.ts';
import { type StoreResult, simulateStore } from './run.ts';
import { alwaysDrawn, drawnNames } from './thresholds.ts';

export interface Reduced {
  readonly selection: Required<Selection>;
  readonly result: StoreResult;
}

/** The search ends after this many runs. */
const maxRuns = 600;

/**
 * Any change also changes the timing of a run. So the result is small, and need not be the smallest.
 *
 * @param failed a run of the whole plan that has broken a rule. The reduced one breaks the same
 */
export async function reduce(failed: StoreResult): Promise<Reduced> {
  const { seed, violation } = failed;
  const steps = drawPlan(seed).steps.map(({ number }) => number);
  const thresholds = drawnNames.filter((name) => !alwaysDrawn.includes(name));
  let best: Reduced = { selection: { steps, thresholds }, result: failed };
  let runs = 0;
  const stillFails = async (change: Selection): Promise<boolean> => {
    if (++runs > maxRuns) return false;
    const selection = { ...best.selection, ...change };
    const result = await simulateStore(seed, selection);
    if (result.violation?.rule !== violation?.rule) return false;
    best = { selection, result };
    return true;
  };
  for (let before: Reduced | null = null; before !== best; ) {
    before = best;
    await dropParts(best.selection.steps, (kept) => stillFails({ steps: kept }));
    await dropParts(best.selection.thresholds, (kept) => stillFails({ thresholds: kept }));
  }
  return best;
}

/** Tries to do without halves, then quarters, and in the end single items. The last ones go first. */
async function dropParts<Item>(
  items: readonly Item[],
  suffice: (kept: readonly Item[]) => Promise<boolean>,
): Promise<void> {
  let kept = items;
  for (let size = Math.ceil(kept.length / 2); size >= 1; size = Math.floor(size / 2)) {
    for (let end = kept.length; end > 0; end -= size) {
      const fewer = [...kept.slice(0, Math.max(0, end - size)), ...kept.slice(end)];
      if (await suffice(fewer)) kept = fewer;
    }
  }
}
