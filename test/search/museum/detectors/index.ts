/** All detectors, in the order of the README's columns. To add one, implement `Detector` and list it here. */

import type { Detector } from '../detector.ts';
import { crashes } from './crashes.ts';
import { exploration } from './exploration.ts';
import { faults } from './faults.ts';
import { rules } from './rules.ts';
import { identitySimulation, simulatedStore, simulation, specification } from './simulation.ts';
import { identityTests, storeTests, unitTests } from './unit-tests.ts';

export const detectors: readonly Detector[] = [
  rules,
  unitTests,
  crashes,
  simulation,
  specification,
  exploration,
  storeTests,
  simulatedStore,
  faults,
  identityTests,
  identitySimulation,
];
