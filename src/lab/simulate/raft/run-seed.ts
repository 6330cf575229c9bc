/** Runs one seed of `bin/lin-kv`. The result is plain data that threads can exchange. */

import { drawPlan, type PlanChanges } from './plan.ts';
import { runPlan } from './simulate.ts';
import type { SimulationOptions, SimulationResult } from './simulation.ts';
import type { OnEvent } from './trace.ts';

/** Options of a simulation that threads can exchange. */
export type SeedOptions = Pick<SimulationOptions, 'hasSpecification' | 'nets'>;

export interface SeedTask {
  readonly seed: number;
  readonly changes: PlanChanges;
  readonly options: SeedOptions;
}

export interface SeedResult extends Omit<SimulationResult, 'plan'> {
  readonly seed: number;
}

export async function runSeed(
  { seed, changes, options }: SeedTask,
  onEvent: OnEvent | null = null,
): Promise<SeedResult> {
  const plan = drawPlan(seed, changes);
  const { plan: _plan, ...result } = await runPlan(plan, { ...options, onEvent });
  return { seed, ...result };
}
