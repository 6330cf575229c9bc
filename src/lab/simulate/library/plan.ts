/** The parameters of one simulation of the library, generated from a seed. */

import type { Rng } from '../store/rng.ts';

/** The functions of operations.ts, disasters.ts and bugs.ts. */
export const stepNames = [
  'crash',
  'restart',
  'partition',
  'upgrade',
  'wipe',
  'corrupt',
  'replace',
  'restore',
  'loseQuorum',
  'undefinedField',
  'snapshotLimit',
  'largeState',
  'wrongState',
] as const;

export type StepName = (typeof stepNames)[number];

export interface Plan {
  readonly nodeCount: number;
  /** Whether one initial member starts long after the others. */
  readonly hasLateNode: boolean;
  /** The first machine version; 0 for none. */
  readonly version: number;
  /** The format of snapshots: see machine.ts. */
  readonly format: 'json' | 'v8' | 'nonce' | 'parts';
  /** Whether `restore` changes the order of the keys, which is correct. */
  readonly reorders: boolean;
  /** Whether the machine keeps its state across restarts, as in a file, which is a bug. */
  readonly keepsState: boolean;
  readonly snapshotEntries: number;
  /** The mean delay of a packet, and the mean time of a sync. */
  readonly latencyMs: number;
  readonly diskMs: number;
  readonly steps: readonly StepName[];
}

export function drawPlan(rng: Rng): Plan {
  return {
    nodeCount: rng.pick([3, 3, 3, 5]),
    hasLateNode: rng.chance(0.2),
    version: rng.pick([0, 1, 2]),
    format: rng.pick(['json', 'json', 'v8', 'nonce', 'parts']),
    reorders: rng.chance(0.5),
    keepsState: rng.chance(0.25),
    snapshotEntries: rng.pick([15, 60, 100_000]),
    latencyMs: rng.pick([1, 5, 20]),
    diskMs: rng.pick([0, 2, 20]),
    steps: rng.some(4, () => rng.pick(stepNames)),
  };
}
