/** Randomizes the thresholds of a member, as FoundationDB's simulator randomizes its knobs. */

import type { ThresholdName, Thresholds } from '../../../store/tuning/thresholds.ts';
import { Rng } from './rng.ts';

export type DrawnThresholds = Partial<Pick<Thresholds, ThresholdName>>;

type Range = readonly [min: number, max: number];

/** Null marks a threshold that is not drawn, because only sockets, flags and backups use it. */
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
  stepEntries: [1, 50],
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
  // A renewal must be answered within half of this time.
  longLeaseMs: [2000, 3500],
  expiredLeases: [1, 3],
  askedLeases: [1, 3],
  applyDelayMs: [1, 100],
  longReads: [2, 4],
  liveEvents: [1, 30],
};

export const drawnNames: readonly ThresholdName[] = (Object.keys(ranges) as ThresholdName[]).filter(
  (name) => ranges[name] !== null,
);

/** The thresholds that must be equal on all members of a cluster. */
const shared: readonly ThresholdName[] = ['sentResultBytes', 'resultBytes', 'longLeaseMs'];

/** These are drawn from a generator of their own, so that they do not change the plans of recorded seeds. */
const overloadNames: readonly ThresholdName[] = ['applyDelayMs', 'longReads', 'liveEvents'];

/** With the defaults of these thresholds, a run would spend its time filling megabytes with zeros. */
export const alwaysDrawn: readonly ThresholdName[] = [
  'segmentBytes',
  'memtableBytes',
  'reserveBytes',
  'leastFileBytes',
];

/** A seed that draws a network keeps these defaults, because the rules for networks depend on them. */
const keptForNetworks: readonly ThresholdName[] = [
  // Small memory pools would reject large values and leases.
  'callsBytes',
  'requestsBytes',
  'answersBytes',
  'revisionBytes',
  'leasesBytes',
  // Small values cause retransmissions: a follower drops entries that do not fit, and forwards a command again if its
  // result was not sent.
  'logBytes',
  'sentResultBytes',
  // Each snapshot chunk takes a round trip.
  'snapshotChunkBytes',
  // The random ranges are too short for high-latency links.
  'applyDelayMs',
  'longLeaseMs',
];

/** The thresholds of each member of a cluster. Those that are left out keep their defaults. */
export function drawThresholds(
  rng: Rng,
  memberCount: number,
  {
    hasNetwork = false,
    hasSmallDisks = false,
  }: { hasNetwork?: boolean; hasSmallDisks?: boolean } = {},
): readonly DrawnThresholds[] {
  const draw = (rng: Rng, names: readonly ThresholdName[]): DrawnThresholds => {
    // The defaults are made for larger disks.
    const share = hasSmallDisks ? 1 : rng.pick([0.3, 0.7, 1]);
    const chosen = names
      .filter((name) => !hasNetwork || !keptForNetworks.includes(name))
      .filter((name) => alwaysDrawn.includes(name) || rng.chance(share));
    return Object.fromEntries(
      chosen.map((name) => [name, rng.between(...(ranges[name] as Range))]),
    );
  };
  const sharedValues = draw(rng, shared);
  const others = drawnNames.filter(
    (name) => !shared.includes(name) && !overloadNames.includes(name),
  );
  return rng.some(memberCount, () => {
    const own = draw(rng, others);
    return { ...own, ...draw(new Rng(own.segmentBytes as number), overloadNames), ...sharedValues };
  });
}
