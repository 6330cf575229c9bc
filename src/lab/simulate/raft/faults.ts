/**
 * The faults of a simulation. Each fault's intensity is one number, so that a run is easy to describe, reproduce and
 * shrink. 0 disables a fault.
 */

import type { NetworkFaults } from '../../model/network/maelstrom-network.ts';
import type { Rng } from '../../model/rng.ts';
import type { FileFaults } from './node-log-store.ts';

/** The faults to inject. Probabilities are from 0 to 1. Fields that end in `EveryMs` are mean intervals. */
export interface Faults extends FileFaults {
  /** The mean latency of messages between servers. */
  readonly latencyMs: number;
  /** 0: constant latency. 1: uniform distribution. 2: exponential distribution. */
  readonly latencySpread: 0 | 1 | 2;
  /** The chance that a message is lost. */
  readonly loss: number;
  /** The chance that a message arrives twice. */
  readonly duplication: number;
  /** Set to 1 to let the network reorder messages. */
  readonly reordering: 0 | 1;
  /** The chance that a message is delayed by `spikeMs` more. */
  readonly spikes: number;
  /** The extra delay of a message that is hit by a latency spike. */
  readonly spikeMs: number;
  /** The mean interval at which a partition starts, changes or heals. */
  readonly partitionEveryMs: number;
  /** The mean interval between crashes of a random node. A node may crash in the middle of a step. */
  readonly crashEveryMs: number;
  /** The probability that a crash affects all nodes at once. */
  readonly massCrash: number;
  /** The mean time for which a crashed node stays down. */
  readonly downMs: number;
  /** The mean interval between pauses of a random node. */
  readonly pauseEveryMs: number;
  /** The mean duration of a node's pause. */
  readonly pauseMs: number;
  /**
   * Bit rot: the probability that a starting node finds its disk corrupted, and is lost permanently. This happens to at
   * most one node, in clusters of at least three, and only in runs without membership changes. With file stores, one
   * bit of a file is flipped, and the node is lost only if that prevents it from loading its data.
   */
  readonly rot: number;
  /** The maximum clock drift. Each time a node starts, its clock gets a random rate within 1 ± `clockSpread`. */
  readonly clockSpread: number;
  /** The mean interval between membership change requests. */
  readonly membershipEveryMs: number;
  /** The mean interval between leadership transfer requests. */
  readonly transferEveryMs: number;
  /** Nodes react to events only after this delay, so that more events are handled together. */
  readonly deferMs: number;
  /** Set to 1 to serialize messages to text, as between real processes. */
  readonly textWire: 0 | 1;
  /**
   * The throughput of the network between servers, in messages per second. Excess messages are queued. The limit
   * remains after the fault phase. 0 or absent: no limit, and no overloads.
   */
  readonly capacity?: number;
  /** The duration of each network overload, and of the gaps between them. The fault phase ends with an overload. */
  readonly overloadMs?: number;
  /** The network's throughput during an overload, in messages per second. */
  readonly overloadCapacity?: number;
  /**
   * The duration of a network stall that is injected after the cluster has recovered. During the stall, all messages
   * are queued and none is delivered. Requires `capacity`. 0 or absent means no stall.
   */
  readonly stallMs?: number;
  /** The network's throughput after a stall, in messages per second. If 0 or absent, `capacity` applies. */
  readonly capacityAfterStall?: number;
}

/** No faults: messages take a millisecond, and nothing fails. */
export const noFaults: Required<Faults> = {
  latencyMs: 1,
  latencySpread: 0,
  loss: 0,
  duplication: 0,
  reordering: 0,
  spikes: 0,
  spikeMs: 0,
  partitionEveryMs: 0,
  crashEveryMs: 0,
  massCrash: 0,
  downMs: 0,
  pauseEveryMs: 0,
  pauseMs: 0,
  diskMs: 0,
  diskFailure: 0,
  lostWrites: 0,
  rot: 0,
  clockSpread: 0,
  membershipEveryMs: 0,
  transferEveryMs: 0,
  deferMs: 0,
  textWire: 0,
  files: 0,
  kills: 0,
  segmentBytes: 0,
  syncFailure: 0,
  looseSectors: 0,
  diskRoomBytes: 0,
  capacity: 0,
  overloadMs: 0,
  overloadCapacity: 0,
  stallMs: 0,
  capacityAfterStall: 0,
};

/**
 * Generates the faults of a run by swarm testing: each fault is on in about half of the runs, and
 * some of them are extreme. Runs with all faults at once would hide the effects of single ones.
 * (Groce and others, "Swarm Testing", 2012)
 *
 * @param electionMs the shortest election timeout; delays and pauses are relative to it
 */
export function generateFaults(rng: Rng, electionMs: number): Omit<Faults, keyof FileOnlyFaults> {
  /**
   * A random number from 0 to 1, biased towards 0. Uses a product, because the result of a power differs between
   * JavaScript engines.
   */
  const small = (): number => rng.fraction() * rng.fraction();
  /** A random number up to `max`, biased towards 0, and exactly 0 in half of the runs. */
  const upTo = (max: number, isOn = rng.chance(0.5)): number =>
    isOn ? round(max * (rng.chance(0.2) ? 1 : small())) : 0;
  /** Chooses the mean interval of a fault, from 0.3 to about 12 election timeouts, or 0 if the fault is disabled. */
  const every = (isOn = rng.chance(0.5)): number =>
    isOn ? round(electionMs * (0.3 + 12 * small())) : 0;
  const spread = rng.below(3);
  const isCrashing = rng.chance(0.6);
  const isSpiky = rng.chance(0.3);
  return {
    latencyMs: rng.chance(0.5)
      ? 1
      : round(electionMs * (rng.chance(0.1) ? 1 : 0.15 * rng.fraction())),
    latencySpread: spread === 2 ? 2 : spread === 1 ? 1 : 0,
    loss: upTo(0.3),
    duplication: upTo(0.5),
    reordering: rng.chance(0.6) ? 1 : 0,
    spikes: isSpiky ? round(0.1 * small()) : 0,
    spikeMs: isSpiky ? round(electionMs * 10 * rng.fraction()) : 0,
    partitionEveryMs: every(),
    crashEveryMs: every(isCrashing),
    massCrash: isCrashing && rng.chance(0.3) ? round(0.5 * rng.fraction()) : 0,
    downMs: isCrashing ? round(electionMs * 3 * rng.fraction()) : 0,
    pauseEveryMs: every(rng.chance(0.25)),
    pauseMs: round(electionMs * 3 * rng.fraction()),
    diskMs: upTo(electionMs / 10),
    diskFailure: rng.chance(0.15) ? 0.002 : 0,
    lostWrites: 0.8,
    rot: rng.chance(0.15) ? 0.2 : 0,
    clockSpread: upTo(0.5),
    membershipEveryMs: every(rng.chance(0.35)),
    transferEveryMs: every(rng.chance(0.3)),
    deferMs: upTo(10, rng.chance(0.25)),
    textWire: rng.chance(0.05) ? 1 : 0,
  };
}

/** Faults that only file stores have. */
type FileOnlyFaults = Omit<FileFaults, 'diskMs' | 'diskFailure' | 'lostWrites'>;

/**
 * Chooses at random whether nodes use the file store, and which file faults occur. The caller passes a separate random
 * stream, so that these choices do not affect the seed's other parameters.
 */
export function generateFileFaults(rng: Rng): FileOnlyFaults {
  const small = (): number => rng.fraction() * rng.fraction();
  const segmentBytes = [0, 600, 4096, 16_384][rng.below(4)] ?? 0;
  return {
    files: rng.chance(0.2) ? 1 : 0,
    segmentBytes,
    syncFailure: rng.chance(0.2) ? 0.002 : 0,
    looseSectors: rng.chance(0.5) ? round(rng.fraction()) : 0,
    kills: rng.chance(0.5) ? round(rng.fraction()) : 0,
    diskRoomBytes: rng.chance(0.15) ? round(2000 + 60_000 * small()) : 0,
  };
}

/** Chooses the duration and severity of network overloads. They take effect only if `capacity` is set. */
export function generateOverloads(rng: Rng): Partial<Faults> {
  return {
    overloadMs: round(1000 + 6000 * rng.fraction()),
    overloadCapacity: Math.floor(200 * rng.fraction() * rng.fraction()),
  };
}

/** Rounds a parameter to two significant digits, so that copying its printed value reproduces the run exactly. */
function round(value: number): number {
  return Number(value.toPrecision(2));
}

/** Extracts the settings for message loss, duplication, reordering and spikes. Returns null if all are disabled. */
export function disturbanceOf(faults: Faults): NetworkFaults | null {
  const { loss, duplication, reordering, spikes, spikeMs } = faults;
  if (loss + duplication + reordering + spikes === 0) return null;
  return {
    loss,
    duplication,
    isReordering: reordering === 1,
    spikeChance: spikes,
    spikeMs,
  };
}
