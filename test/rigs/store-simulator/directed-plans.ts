/** Builds directed plans: fixed simulation plans that each provoke one situation, without relying on a lucky seed. */

import { Rng } from '../../../src/lab/model/rng.ts';
import type { Link } from '../network/wire.ts';
import { perfectNetwork } from './network.ts';
import type { Plan, StepKind } from './plan.ts';
import { simulatePlan } from './run.ts';
import type { RandomThresholds } from './thresholds.ts';

/** Overrides for the base plan, which has three members, no steps and no faults. */
export interface PlanOverrides extends Partial<Omit<Plan, 'seed' | 'steps' | 'thresholds'>> {
  readonly steps?: readonly StepKind[];
  /** The time between two steps. */
  readonly gapMs?: number;
  /** The thresholds of all members. */
  readonly thresholds?: RandomThresholds;
}

export const repeat = (times: number, ...kinds: readonly StepKind[]): StepKind[] =>
  Array.from({ length: times }, () => kinds).flat();

const smallFiles: RandomThresholds = {
  segmentBytes: 20_000,
  memtableBytes: 20_000,
  reserveBytes: 40_000,
  leastFileBytes: 1000,
};

/** Builds a plan from the overrides. `variant` seeds the timing and the random details of each step. */
export function directedPlan(overrides: PlanOverrides, variant = 1): Plan {
  const { steps = [], gapMs = 20, thresholds, flags = [], initialMembers = 3, ...rest } = overrides;
  const rng = new Rng(variant);
  return {
    seed: rng.seed(),
    initialMembers,
    hasLateMember: false,
    thresholds: Array(initialMembers + 1).fill({ ...smallFiles, ...thresholds }),
    flags: ['--strict-reconfig-check=false', ...flags],
    quotaBytes: 2 ** 31,
    maxRequestBytes: 1_500_000,
    comparesHashes: false,
    victims: 'none',
    hasUsers: false,
    keyCount: 100,
    longChance: 0,
    latencyMs: 1,
    network: perfectNetwork,
    largeValueBytes: 0,
    diskMs: 0.5,
    capacities: null,
    spreadMs: 10,
    steps: steps.map((kind, at) => ({ number: at + 1, atMs: at * gapMs, kind, seed: rng.seed() })),
    sizeCheckedWrites: 0,
    strandsWatches: false,
    transientFaults: [],
    ...rest,
  };
}

/** Connects three members by identical links, which by default are fast and lose no packets. */
export function identicalLinks(link: Partial<Link>): Map<string, Link> {
  const fullLink = { roundTripMs: 0, bitsPerSecond: 1e8, loss: 0, ...link };
  return new Map(['n1-n2', 'n1-n3', 'n2-n3'].map((name) => [name, fullLink]));
}

/** Runs variants of a plan until one fails. Returns the violated rule and its detail, or "nothing" if all pass. */
export async function firstViolation(overrides: PlanOverrides, variants = 100): Promise<string> {
  for (let variant = 1; variant <= variants; variant++) {
    const { violation } = await simulatePlan(directedPlan(overrides, variant));
    if (violation !== null) return `${violation.rule}: ${violation.detail}, in variant ${variant}`;
  }
  return 'nothing';
}

/** Members that detect corruption quickly, and repair themselves. */
export const selfRepairPlan: PlanOverrides = {
  flags: ['--rejoin', '--snapshot-count=10'],
  thresholds: { scrubPauseMs: 300, scrubBytesPerSecond: 1e7 },
};

/** Three members that fill disks of the minimum supported size, scaled down to keep the test fast. */
export const fullDiskPlan: PlanOverrides = {
  capacities: [2_050_000, 2_050_000, 2_050_000],
  thresholds: { leastFileBytes: 500, reserveBytes: 512_000, stepBytes: 4000, apartBytes: 100 },
  maxRequestBytes: 12_000,
  flags: ['--max-request-bytes=12000'],
  steps: ['flood'],
};

/** Like `fullDiskPlan`, but one member has half the space of the others. */
export const oneSmallDiskPlan: PlanOverrides = {
  ...fullDiskPlan,
  capacities: [2_050_000, 4_100_000, 4_100_000],
};
