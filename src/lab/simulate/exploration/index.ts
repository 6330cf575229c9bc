/** Model checking: exhaustive exploration of small cluster models ("worlds"), for the CLI and the tests. */

export { type Exploration, explore, type Figures, type Limits, type Verdict } from './explore.ts';
export type { Tale } from './narrate.ts';
export { type Budgets, type World, type WorldSketch, worldOf } from './world.ts';
export { worlds } from './worlds.ts';
