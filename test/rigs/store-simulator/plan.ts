/**
 * The plan of a store simulation, generated from a seed before the run starts. Each step has its own seed, so the
 * shrinker can remove steps without greatly changing what the others do.
 */

import { Rng } from '../../../src/lab/model/rng.ts';
import type { ThresholdName } from '../../../src/store/tuning/thresholds.ts';
import {
  generateNetwork,
  maxOverLinks,
  type Network,
  perfectNetwork,
  timerFlags,
} from './network.ts';
import { alwaysRandomized, generateThresholds, type RandomThresholds } from './thresholds.ts';
import { generateTransientFault, type TransientFault } from './transient-faults.ts';

/** The kinds of steps, with their relative frequencies in runs that enable them. */
const weights = {
  put: 16,
  keepWriting: 1,
  onBackgroundWork: 6,
  fill: 10,
  delete: 7,
  transact: 12,
  compact: 4,
  clear: 2,
  range: 12,
  streamRange: 2,
  readInTransaction: 3,
  status: 3,
  watch: 5,
  askProgress: 3,
  cancelWatch: 1,
  stall: 1,
  grant: 3,
  revoke: 1.5,
  renew: 3,
  askLeases: 2,
  changeUsers: 2,
  logIn: 1,
  kill: 1,
  stop: 0.4,
  pause: 0.4,
  partition: 0.7,
  breakDisk: 0.5,
  moveLeader: 0.4,
  wipe: 0.3,
  addMember: 0.5,
  forgetSize: 0.4,
} as const;

export type StepKind =
  | keyof typeof weights
  | 'grantLong'
  | 'setUpUsers'
  | 'corrupt'
  | 'flood'
  | 'overload'
  | ExtraStepKind;

/** Steps for locks, elections and maintenance RPCs, which half of all runs add to their regular steps. */
export const extraStepKinds = [
  'lock',
  'lock',
  'lead',
  'lead',
  'askLeader',
  'observe',
  'inspect',
] as const;

type ExtraStepKind = (typeof extraStepKinds)[number];

/** Which members the `corrupt` steps target. In all modes but `majority`, at most a minority is corrupted at a time. */
export type Victims = 'none' | 'any' | 'inTurn' | 'same' | 'majority';

export interface Step {
  /** The step's position in the whole plan, from 1. */
  readonly number: number;
  readonly atMs: number;
  readonly kind: StepKind;
  readonly seed: number;
}

export interface Plan {
  /** The seed of the network, the disks and the members. */
  readonly seed: number;
  /** The number of initial members. */
  readonly initialMembers: number;
  /** Whether the last initial member stays down until the final checks. */
  readonly hasLateMember: boolean;
  /** The internal limits, such as cache and batch sizes, of each initial member and of one member that may be added. */
  readonly thresholds: readonly RandomThresholds[];
  /** The flags that all members get. */
  readonly flags: readonly string[];
  readonly quotaBytes: number;
  readonly maxRequestBytes: number;
  /** Whether the periodic hash check is enabled. If so, the run ends with a corruption that the check must detect. */
  readonly comparesHashes: boolean;
  readonly victims: Victims;
  readonly hasUsers: boolean;
  /** How many different keys clients use. */
  readonly keyCount: number;
  /** The chance that a key or a value is very long. */
  readonly longChance: number;
  /** The mean latency that is added to each packet, in addition to the latency of its link. */
  readonly latencyMs: number;
  readonly network: Network;
  /** The size of the values in the network liveness test, or 0 if the run has no such test. */
  readonly largeValueBytes: number;
  readonly diskMs: number;
  /** The capacity of each member's disk in bytes, or null if the disks are effectively unlimited. */
  readonly capacities: readonly number[] | null;
  /** The longest time between the starts of the initial members. */
  readonly spreadMs: number;
  readonly steps: readonly Step[];
  /** Whether to run stalled-watches.ts at the end, in which a follower with a stalled watch misses a compaction. */
  readonly strandsWatches: boolean;
  /** The number of writes whose actual disk usage the final checks compare with the member's estimate. */
  readonly sizeCheckedWrites: number;
  /** The transient faults to inject, one at a time, after the workload has ended. */
  readonly transientFaults: readonly TransientFault[];
}

/** The parts of a generated plan to keep when shrinking a failure. */
export interface Selection {
  /** The numbers of the steps to run. Default: all. */
  readonly steps?: readonly number[];
  /** The thresholds that keep their random values, while the others revert to their defaults. Default: all. */
  readonly thresholds?: readonly ThresholdName[];
  /** The names of the links that keep their random delay, bandwidth and loss. Other links are ideal. Default: all. */
  readonly links?: readonly string[];
}

/** Whether this is a slow-network run. That stays true even if shrinking has removed all slow links. */
export const hasSlowNetwork = ({ largeValueBytes }: Plan): boolean => largeValueBytes > 0;

/** The name of the member at a position. */
export const memberNameAt = (at: number): string => `n${at + 1}`;

/** Every Nth seed simulates a slow network. Such runs take longer, and cover fewer rare code paths. */
const networkEvery = 5;

/** Every Nth seed corrupts files. */
const corruptionEvery = 3;

/** Every Nth seed uses small disks, unless it simulates a slow network. */
const smallDisksEvery = 4;

/** Every Nth seed uses `--auto-compaction-mode=space`, which compacts when the quota or a disk is nearly full. */
const spaceModeEvery = 17;

/** The smallest fully supported disk size, as a multiple of `leastFileBytes`. With the default, that is 256 MiB. */
export const minSupportedDiskFiles = 4096;

/** The smallest fully supported disk size, scaled down so that a simulation can fill the disk quickly. */
const minSupportedDiskBytes = minSupportedDiskFiles * 1000;

/**
 * Chooses the minimum file size and the reserved space for a scaled-down disk. They keep the proportions that the
 * default values have on a 256 MiB disk.
 */
function generateScaledThresholds(rng: Rng): RandomThresholds {
  const leastFileBytes = rng.between(500, minSupportedDiskBytes / minSupportedDiskFiles);
  return { leastFileBytes, reserveBytes: 1024 * leastFileBytes };
}

export function drawPlan(seed: number): Plan {
  const rng = new Rng(seed);
  const isSlow = seed % networkEvery === 0;
  const victims =
    seed % corruptionEvery === 0
      ? rng.pick(['any', 'any', 'inTurn', 'inTurn', 'same', 'majority'] as const)
      : 'none';
  const expectsRepairs = victims !== 'none' && victims !== 'majority';
  const initialMembers = rng.pick(
    isSlow ? [3, 3, 5] : expectsRepairs ? [3, 3, 3, 3, 3, 5] : [1, 1, 2, 3, 3, 3],
  );
  const names = Array.from({ length: initialMembers + 1 }, (_, at) => memberNameAt(at));
  const network = isSlow ? generateNetwork(rng, names) : perfectNetwork;
  // Steps are spaced further apart on high-latency links.
  const pace = 1 + maxOverLinks(network, ({ roundTripMs }) => roundTripMs) / 200;
  const hasSmallDisks = !isSlow && seed % smallDisksEvery === 0;
  const isSupportedSize = hasSmallDisks && rng.chance(0.5);
  const quotaBytes =
    !isSlow && !hasSmallDisks && rng.chance(0.25) ? rng.between(5000, 300_000) : 2 ** 31;
  const randomRequestBytes = !isSlow && rng.chance(0.2) ? 3000 : 1_500_000;
  const maxRequestBytes = isSupportedSize
    ? Math.floor(minSupportedDiskBytes / 170)
    : randomRequestBytes;
  const comparesHashes = rng.chance(0.4);
  const hasUsers = rng.chance(0.2);
  // Start an initial member late only in runs without corruption. With both faults, the cluster could lose its quorum.
  const isLate = initialMembers >= 3 && victims === 'none' && rng.chance(hasSmallDisks ? 0.5 : 0.2);
  const largeValueBytes = isSlow ? rng.pick([100_000, 300_000, 900_000]) : 0;
  // Sometimes let the log hold only one large value. A follower that misses several such values then needs a snapshot.
  const shortLog = isSlow && rng.chance(0.5) ? { logBytes: largeValueBytes } : {};
  const planSeed = rng.seed();
  const thresholds = generateThresholds(rng, initialMembers + 1, {
    hasNetwork: isSlow,
    hasSmallDisks,
  }).map((memberThresholds) => ({
    ...memberThresholds,
    ...shortLog,
    ...(isSupportedSize && generateScaledThresholds(rng)),
    ...(victims !== 'none' && generateQuickScrub(rng)),
  }));
  return {
    seed: planSeed,
    initialMembers,
    hasLateMember: isLate,
    thresholds,
    capacities: hasSmallDisks ? generateCapacities(rng, initialMembers + 1, isSupportedSize) : null,
    flags: [
      `--quota-backend-bytes=${quotaBytes}`,
      `--max-request-bytes=${maxRequestBytes}`,
      `--snapshot-count=${rng.pick([3, 10, 30, 1000])}`,
      `--corrupt-check-time=${comparesHashes ? rng.between(300, 2000) * (isSlow ? 10 : 1) : 0}ms`,
      rng.chance(0.1)
        ? '--auto-compaction-retention=1s'
        : `--auto-compaction-mode=${seed % spaceModeEvery === 0 ? 'space' : 'periodic'}`,
      '--watch-progress-notify-interval=500ms',
      '--strict-reconfig-check=false',
      ...timerFlags(network),
      ...(victims === 'none' ? [] : ['--rejoin']),
    ],
    quotaBytes,
    maxRequestBytes,
    comparesHashes,
    victims,
    hasUsers,
    keyCount: rng.pick([6, 30, 100, 300, 1000]),
    longChance: rng.pick([0, 0.005, 0.03]),
    latencyMs: rng.pick([0.2, 1, 5]),
    network,
    largeValueBytes,
    diskMs: rng.pick([0, 0.5, 3]),
    spreadMs: rng.pick([10, 10, 10, 3000]),
    steps: generateSteps(rng, {
      hasUsers,
      needsMember: comparesHashes && initialMembers === 1,
      floods: hasSmallDisks ? 2 : 0,
      corruptions: { none: 0, any: 5, inTurn: 2 * initialMembers, same: 8, majority: 3 }[victims],
    }).map((step) => ({ ...step, atMs: pace * step.atMs })),
    // Skip transient faults if the quota is small, because the clients that run during them need space for their puts.
    transientFaults:
      quotaBytes < 2 ** 31
        ? []
        : rng.times(rng.pick(hasSmallDisks ? [0, 0, 1] : [0, 1, 1, 2]), () =>
            generateTransientFault(rng),
          ),
    sizeCheckedWrites: isSlow ? 0 : rng.pick([0, 0, 8]),
    strandsWatches: initialMembers >= 3 && !isSlow && rng.chance(0.25),
  };
}

/** Chooses the capacity of each member's disk. In half of all runs, the capacities are equal. */
function generateCapacities(rng: Rng, count: number, isSupportedSize: boolean): number[] {
  const randomCapacity = (): number =>
    isSupportedSize
      ? rng.between(minSupportedDiskBytes, 1.3 * minSupportedDiskBytes)
      : rng.between(150_000, 1_000_000);
  return rng.chance(0.5) ? rng.times(count, randomCapacity) : Array(count).fill(randomCapacity());
}

/**
 * Chooses settings for frequent, fast scrubs (checksum scans). If a corruption hits only unused bytes, the run must
 * wait for two clean scrubs before it treats the member as intact.
 */
const generateQuickScrub = (rng: Rng): RandomThresholds => ({
  scrubPauseMs: rng.between(300, 3000),
  scrubBytesPerSecond: rng.between(2_000_000, 10_000_000),
});

interface StepsOptions extends Record<'hasUsers' | 'needsMember', boolean> {
  /** The number of steps that corrupt a file. `floods` is the number of steps that write until a disk is full. */
  readonly corruptions: number;
  readonly floods: number;
}

/**
 * Generates the steps of a run. Each run omits some kinds of steps and favours others, as in swarm testing (Groce et
 * al., 2012).
 */
function generateSteps(
  rng: Rng,
  { hasUsers, needsMember, corruptions, floods }: StepsOptions,
): readonly Step[] {
  const isAllowed = (kind: string): boolean => hasUsers || !['changeUsers', 'logIn'].includes(kind);
  const weightedKinds = Object.entries(weights)
    .filter(([kind]) => isAllowed(kind))
    .flatMap(([kind, weight]) =>
      rng.times(Math.round(10 * weight * rng.pick([0, 1, 1, 1, 1, 4])), () => kind as StepKind),
    );
  const maxGapMs = rng.pick([20, 100, 200]);
  const fixed = new Map<number, StepKind>();
  if (rng.chance(0.5)) fixed.set(0, 'grantLong');
  if (hasUsers) fixed.set(10, 'setUpUsers');
  if (needsMember) fixed.set(30, 'addMember');
  const length = rng.pick([60, 100, 200]);
  const scatter = (kind: StepKind, count: number): void => {
    for (const at of rng.times(count, () => rng.below(length)))
      fixed.set(at, fixed.get(at) ?? kind);
  };
  scatter('corrupt', corruptions);
  scatter('flood', floods);
  let atMs = 0;
  const steps = Array.from({ length }, (_, at) => {
    // Give some steps the same time as the previous one, so that their requests are batched together.
    if (rng.chance(0.6)) atMs += rng.between(1, maxGapMs);
    const kind = fixed.get(at) ?? rng.pick(weightedKinds);
    return { atMs, kind, seed: rng.seed() };
  });
  const extraSteps = rng.times(rng.pick([0, 0, length / 10, length / 2]), () => ({
    atMs: rng.pick(steps).atMs,
    kind: rng.pick(extraStepKinds),
    seed: rng.seed(),
  }));
  return [...steps, ...extraSteps]
    .sort((one, other) => one.atMs - other.atMs)
    .map((step, at) => ({ number: at + 1, ...step }));
}

export function select(plan: Plan, { steps, thresholds, links }: Selection): Plan {
  const isKept = ([name]: readonly [string, unknown]): boolean =>
    thresholds === undefined ||
    [...thresholds, ...alwaysRandomized].includes(name as ThresholdName);
  return {
    ...plan,
    network: {
      ...plan.network,
      links: new Map([...plan.network.links].filter(([name]) => links?.includes(name) ?? true)),
    },
    steps: plan.steps.filter(({ number }) => steps?.includes(number) ?? true),
    thresholds: plan.thresholds.map((memberThresholds) =>
      Object.fromEntries(Object.entries(memberThresholds).filter(isKept)),
    ),
  };
}
