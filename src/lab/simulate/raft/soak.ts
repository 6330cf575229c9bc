/** Runs many seeds of the simulation of lin-kv. */

import type { PlanChanges } from './plan.ts';
import { runSeed, type SeedOptions, type SeedResult } from './run-seed.ts';
import { runSeeds, type SeedsOptions } from './seeds.ts';

export interface SoakOptions extends SeedsOptions<SeedResult> {
  readonly changes: PlanChanges;
  readonly options?: SeedOptions;
}

export const soak = ({ changes, options = {}, ...seeds }: SoakOptions): Promise<void> =>
  runSeeds(seeds, {
    taskOf: (seed) => ({ seed, changes, options }),
    run: runSeed,
    worker: new URL('./soak-worker.ts', import.meta.url),
    isFailure: ({ verdict }) => verdict === 'invalid',
  });
