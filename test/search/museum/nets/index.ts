/** All nets, in the order in which they are named. To add one: net.ts, and a line here. */

import type { Net } from '../net.ts';
import { crashes } from './crashes.ts';
import { exploration } from './exploration.ts';
import { faults } from './faults.ts';
import { rules } from './rules.ts';
import { accidents, simulatedStore, simulation, specification } from './simulation.ts';
import { identityStories, storeStories, stories } from './stories.ts';

export const nets: readonly Net[] = [
  rules,
  stories,
  crashes,
  simulation,
  specification,
  exploration,
  storeStories,
  simulatedStore,
  faults,
  identityStories,
  accidents,
];
