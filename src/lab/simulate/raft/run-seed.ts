/** Simulates `bin/lin-kv` with one seed. The result is plain data, so that a worker thread can return it. */

import { drawPlan, type PlanChanges } from './plan.ts';
import { runPlan } from './simulate.ts';
import type { SimulationOptions, SimulationResult } from './simulation.ts';
import type { OnEvent } from './trace.ts';

/** The simulation options that can be sent to a worker thread. */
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
  onEvent?: OnEvent,
): Promise<SeedResult> {
  const plan = drawPlan(seed, changes);
  const { plan: _plan, ...result } = await runPlan(plan, { ...options, onEvent });
  return { seed, ...result };
}
