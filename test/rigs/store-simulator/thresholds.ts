/** Randomizes a member's thresholds (internal limits such as cache and batch sizes), like FoundationDB's knobs. */

import { Rng } from '../../../src/lab/model/rng.ts';
import type { ThresholdName, Thresholds } from '../../../src/store/tuning/thresholds.ts';

export type RandomThresholds = Partial<Pick<Thresholds, ThresholdName>>;

type Range = readonly [min: number, max: number];

const maxStepEntries = 50;

/**
 * The range of each threshold. Null marks a threshold that is not randomized, because it affects only sockets, flags or
 * backups.
 */
const ranges: { readonly [name in ThresholdName]: Range | null } = {
  budgetBytes: null,
  peerBytes: null,
  longestRequestBytes: null,
  messageOverheadBytes: [0, 1000],
  memtableBytes: [4000, 60_000],
  cacheBytes: [0, 200_000],
  logBytes: [30_000, 1_000_000],
  connectionsBytes: [1_000_000, 10_000_000],
  callsBytes: [20_000, 1_000_000],
  requestsBytes: [50_000, 1_000_000],
  answersBytes: [3000, 2_000_000],
  revisionBytes: [5000, 2_000_000],
  leasesBytes: [3000, 100_000],
  segmentBytes: [8000, 100_000],
  tableBytes: [2000, 100_000],
  replacedBytes: [1000, 100_000],
  reserveBytes: [40_000, 200_000],
  leastFileBytes: [500, 4000],
  plentyBytes: [2_000_000, 20_000_000],
  spaceLookMs: [50, 200],
  spaceWaitMs: [2000, 5000],
  sizeWaitMs: [1000, 2000],
  hiddenLimitMs: [5000, 60_000],
  snapshotPartBytes: [1, 10_000],
  snapshotChunkBytes: [2000, 100_000],
  lastSnapshotMs: [0, 200],
  apartBytes: [1, 500],
  countedKeys: [1, 20],
  stepBytes: [100, 30_000],
  firstPairs: [1, 10],
  stepPairs: [1, 50],
  stepEntries: [1, maxStepEntries],
  stepKeys: [1, 30],
  scrubStepBytes: [2000, 100_000],
  scrubBytesPerSecond: [100_000, 10_000_000],
  scrubPauseMs: [500, 10_000],
  batchBytes: [300, 10_000],
  shortKeys: [0, 30],
  shortBytes: [0, 30_000],
  sentResultBytes: [50, 5000],
  resultBytes: [300, 50_000],
  manyKeys: [1, 50],
  deferredDeletions: [0, 6],
  reservedDeletions: [0, 3],
  awaitingDeletions: [1, 3],
  refilledBytes: [100, 20_000],
  rewrittenBytes: [100, 5000],
  rewrittenKeys: [1, 10],
  quickSteps: [0, 1],
  freeReadBytes: [0, 5000],
  smallAnswerBytes: [0, 2000],
  unreadBytes: [100, 30_000],
  streamPartBytes: [1, 5000],
  liveBytes: [200, 30_000],
  groupWatches: [1, 4],
  groupEvents: [1, 50],
  keptHistoryMs: [100, 30_000],
  // This cannot be much shorter, because a lease renewal must be answered within half of this time.
  longLeaseMs: [2000, 3500],
  expiredLeases: [1, 3],
  askedLeases: [1, 3],
  applyDelayMs: [1, 100],
  longReads: [2, 4],
  liveEvents: [1, 30],
};

export const randomizedNames: readonly ThresholdName[] = (
  Object.keys(ranges) as ThresholdName[]
).filter((name) => ranges[name] !== null);

/** The thresholds that must be equal on all members of a cluster. */
const shared: readonly ThresholdName[] = ['sentResultBytes', 'resultBytes', 'longLeaseMs'];

/**
 * The thresholds that protect a member from overload. Their values come from a separate random generator. Using the
 * main one would shift all its later values, and so change the runs of the fixed seeds that tests rely on.
 */
const overloadNames: readonly ThresholdName[] = ['applyDelayMs', 'longReads', 'liveEvents'];

/**
 * Thresholds that are always scaled down, because with their defaults a run would spend most of its time filling large
 * files with zeros.
 */
export const alwaysRandomized: readonly ThresholdName[] = [
  'segmentBytes',
  'memtableBytes',
  'reserveBytes',
  'leastFileBytes',
];

/** Thresholds that keep their defaults in slow-network runs, because the checks of those runs rely on the defaults. */
const defaultOnSlowNetworks: readonly ThresholdName[] = [
  // Small memory pools would reject large values and leases.
  'callsBytes',
  'requestsBytes',
  'answersBytes',
  'revisionBytes',
  'leasesBytes',
  // Lowering these limits would cause retransmissions. A follower drops entries that do not fit in its log. It also
  // forwards a command again if the command's result was too large for the leader to send back.
  'logBytes',
  'sentResultBytes',
  // Small snapshot chunks would be too slow, because each chunk takes a round trip.
  'snapshotChunkBytes',
  // The randomized values of these two timeouts would be too short for high-latency links.
  'applyDelayMs',
  'longLeaseMs',
];

/** Chooses random thresholds for each member. Thresholds that are absent from the result keep their defaults. */
export function generateThresholds(
  rng: Rng,
  memberCount: number,
  {
    hasNetwork = false,
    hasSmallDisks = false,
  }: { hasNetwork?: boolean; hasSmallDisks?: boolean } = {},
): readonly RandomThresholds[] {
  const generate = (rng: Rng, names: readonly ThresholdName[]): RandomThresholds => {
    // With small disks, randomize every threshold, because the defaults assume much larger disks.
    const share = hasSmallDisks ? 1 : rng.pick([0.3, 0.7, 1]);
    const chosen = names
      .filter((name) => !hasNetwork || !defaultOnSlowNetworks.includes(name))
      .filter((name) => alwaysRandomized.includes(name) || rng.chance(share));
    const values = Object.fromEntries(
      chosen.map((name) => [name, rng.between(...(ranges[name] as Range))]),
    );
    // A watch reads `stepEntries` changes of the history for every `groupEvents` that it delivers. With only the second
    // one scaled down, catching up would take quadratic time.
    return 'groupEvents' in values ? { stepEntries: maxStepEntries, ...values } : values;
  };
  const sharedValues = generate(rng, shared);
  const others = randomizedNames.filter(
    (name) => !shared.includes(name) && !overloadNames.includes(name),
  );
  return rng.times(memberCount, () => {
    const memberValues = generate(rng, others);
    return {
      ...memberValues,
      ...generate(new Rng(memberValues.segmentBytes as number), overloadNames),
      ...sharedValues,
    };
  });
}
