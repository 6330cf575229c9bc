/** All detectors, in the order of the README's columns. To add one, implement `Detector` and list it here. */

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
