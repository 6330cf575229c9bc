/** Model checking: exhaustive exploration of small cluster models ("worlds"), for the CLI and the tests. */

export {
  type Exploration,
  type ExplorationStats,
  explore,
  type Limits,
  type Verdict,
} from './explore.ts';
export type { Counterexample } from './narrate.ts';
export { type Budgets, type World, type WorldOptions, worldOf } from './world.ts';
export { worlds } from './worlds.ts';
