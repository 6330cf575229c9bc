/** Model checking: exhaustive exploration of small cluster models ("worlds"), for the CLI and the tests. */

export type { Counterexample } from './counterexample.ts';
export {
  type Exploration,
  type ExplorationStats,
  explore,
  type Limits,
  type Verdict,
} from './explore.ts';
export { type Budgets, type World, type WorldOptions, worldOf } from './world.ts';
export { worlds } from './worlds.ts';
