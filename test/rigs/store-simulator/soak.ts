/** Runs many seeds of the simulation of the store. */

import { runSeeds, type SeedsOptions } from '../../../src/lab/simulate/raft/seeds.ts';
import { type StoreResult, simulateStore } from './run.ts';

/** Runs one seed of the store simulation, and drops the trace, which is not printed when many seeds are run. */
export const runStoreSeed = async (seed: number): Promise<StoreResult> => ({
  ...(await simulateStore(seed)),
  trace: [],
});

export const soakStore = (options: SeedsOptions<StoreResult>): Promise<void> =>
  runSeeds(options, {
    taskOf: (seed) => seed,
    run: runStoreSeed,
    worker: new URL('./store-soak-worker.ts', import.meta.url),
    isFailure: ({ violation }) => violation !== null,
  });
