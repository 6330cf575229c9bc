/** The parameters of one simulation of the library, generated from a seed. */

import type { Rng } from '../../../src/lab/model/rng.ts';

/** The steps that a run can take. Each names a function that run.ts imports. */
export const stepNames = [
  'crash',
  'restart',
  'partition',
  'upgrade',
  'redeploy',
  'canary',
  'wipe',
  'staleBackup',
  'corrupt',
  'replace',
  'restore',
  'loseQuorum',
  'undefinedField',
  'snapshotLimit',
  'largeState',
  'wrongState',
  'mtuBlackHole',
  'unsafeRemoval',
  'wipeLearner',
  'removeRejoining',
  'wipeFounder',
  'nondeterminism',
] as const;

export type StepName = (typeof stepNames)[number];

export interface Plan {
  readonly nodeCount: number;
  /** Whether one initial member starts long after the others. */
  readonly hasLateNode: boolean;
  /** Whether the cluster begins with one node, to which the others are added. */
  readonly grows: boolean;
  /** The option of all nodes. It must not affect their roles. */
  readonly rejoinAs: 'voter' | 'learner';
  /** The initial state machine version, or 0 for an unversioned state machine. */
  readonly version: number;
  /** The format of snapshots: see machine.ts. */
  readonly format: 'json' | 'v8' | 'nonce' | 'parts';
  /** Whether restoring a snapshot reorders the state's keys. This is legal, and must not be reported as divergence. */
  readonly reorders: boolean;
  /** Whether the state machine has the bug of keeping its state across restarts, as if it saved it to its own file. */
  readonly keepsState: boolean;
  /** Whether the initial state is too large to be recorded in the log. */
  readonly startsLarge: boolean;
  readonly snapshotEntries: number;
  /** The mean delay of a packet, and the mean time of a sync. */
  readonly latencyMs: number;
  readonly diskMs: number;
  /** A small heap has room for failed snapshots, but not for postponed ones. */
  readonly heapBytes: number;
  readonly steps: readonly StepName[];
}

export const smallHeapBytes: number = 200 * 2 ** 20;

export function drawPlan(rng: Rng): Plan {
  return {
    nodeCount: rng.pick([3, 3, 3, 5]),
    hasLateNode: rng.chance(0.2),
    version: rng.pick([0, 1, 2]),
    format: rng.pick(['json', 'json', 'v8', 'nonce', 'parts']),
    reorders: rng.chance(0.5),
    keepsState: rng.chance(0.25),
    startsLarge: rng.chance(0.15),
    snapshotEntries: rng.pick([15, 60, 100_000]),
    latencyMs: rng.pick([1, 5, 20]),
    diskMs: rng.pick([0, 2, 20]),
    steps: rng.times(4, () => rng.pick(stepNames)),
    grows: rng.chance(0.3),
    rejoinAs: rng.pick(['voter', 'voter', 'learner']),
    heapBytes: rng.pick([2 ** 32, 2 ** 32, 2 ** 32, smallHeapBytes]),
  };
}
