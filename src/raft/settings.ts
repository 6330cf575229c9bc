/** The settings of a core, their defaults and their checks. */

import { assert } from './assert.ts';

/** The settings of a core. Bad values make it slow, but never unsafe, except for `leaseReads`. */
export interface Settings {
  /**
   * The range in which the election timeout adapts to the network, in ticks. A node asks for votes
   * when it has heard no leader for a random time from [T, 4/3 T), or up to `max` after failed
   * campaigns and among many voters. T is at least `min`, and 2T is at most `max`. A follower that
   * heard its leader within T grants no vote, and a leader that has lost contact with a quorum steps
   * down. If leases are used, `min` must be the same on all nodes.
   */
  readonly electionTimeoutTicks: { readonly min: number; readonly max: number };
  /**
   * The longest time between a busy leader's messages to a follower while T is `min`, in ticks. An
   * idle leader may send up to three times less often, and T then grows by the added time.
   */
  readonly heartbeatTicks: number;
  /**
   * How long a follower may be silent, while T is `min`, before the leader asks it for an answer,
   * in ticks. Until then, the leader sends commit hints, which have no answer. 0: it asks every
   * `heartbeatTicks`, as it always does with leases.
   */
  readonly quietTicks: number;
  /** The most entries in one append. An entry larger than `maxAppendBytes` is sent alone. */
  readonly maxAppendEntries: number;
  /** See `maxAppendEntries`; in bytes. */
  readonly maxAppendBytes: number;
  /** The most appends that may be on their way to one follower without an answer. */
  readonly maxInflightAppends: number;
  /** See `maxInflightAppends`; in bytes. */
  readonly maxInflightBytes: number;
  /** A leader refuses proposals when this many entries are uncommitted, or not on its own disk. */
  readonly maxUncommittedEntries: number;
  /** See `maxUncommittedEntries`; in bytes. */
  readonly maxUncommittedBytes: number;
  /** The most reads that may wait for confirmation at once. */
  readonly maxPendingReads: number;
  /** A snapshot is due when this many entries were applied since the last one. */
  readonly snapshotEntries: number;
  /** See `snapshotEntries`; in bytes. */
  readonly snapshotBytes: number;
  /**
   * The number of entries kept before a snapshot's end, for followers that are a little behind.
   * Fewer are kept if their total size would exceed `trailingBytes`.
   */
  readonly trailingEntries: number;
  /** See `trailingEntries`. Default: `snapshotBytes`. */
  readonly trailingBytes?: number;
  /** The most bytes in one part of a snapshot. */
  readonly maxSnapshotChunkBytes: number;
  /**
   * The number of rounds in which a new voter may catch up before it is refused. (Dissertation
   * 4.2.1)
   */
  readonly maxCatchUpRounds: number;
  /** A leader hands over to a healthy voter of higher priority. */
  readonly priority: number;
  /**
   * Whether reads may use the leader's lease. It must be the same on all nodes, and is safe only if
   * the speed of their ticks differs by less than an eighth. Before each read, the driver must make
   * up for ticks missed while its process did not run.
   */
  readonly leaseReads: boolean;
  /**
   * Whether followers are told at once that entries are committed, also when the leader has nothing
   * else to send. This costs a message, and helps clients that wait for changes at a follower.
   * Default: they learn it from the next message.
   */
  readonly promptCommits?: boolean;
}

/**
 * Settings that work without tuning from a single machine up to a network of 100 ms, with ticks of
 * 10 ms.
 */
export const defaultSettings: Settings = {
  electionTimeoutTicks: { min: 14, max: 400 },
  heartbeatTicks: 5,
  quietTicks: 21,
  maxAppendEntries: 1024,
  maxAppendBytes: 1024 * 1024,
  maxInflightAppends: 64,
  maxInflightBytes: 8 * 1024 * 1024,
  maxUncommittedEntries: 100_000,
  maxUncommittedBytes: 64 * 1024 * 1024,
  maxPendingReads: 100_000,
  snapshotEntries: 100_000,
  snapshotBytes: 64 * 1024 * 1024,
  trailingEntries: 10_000,
  maxSnapshotChunkBytes: 1024 * 1024,
  maxCatchUpRounds: 10,
  priority: 0,
  leaseReads: false,
};

/** The default times are made for clusters of up to this many nodes. */
export const smallClusterSize = 7;

/** A node's number of peers, divided by that in a cluster of `smallClusterSize`; at least 1. */
export function crowding(size: number): number {
  return Math.max(1, (size - 1) / (smallClusterSize - 1));
}

/**
 * The settings for a cluster of this size. Beyond seven nodes, all times grow with the number of
 * peers, so that a node sends no more heartbeats or requests for votes a second than in a cluster
 * of seven.
 */
export function settingsForSize(settings: Settings, size: number): Settings {
  if (size <= smallClusterSize) return settings;
  const stretched = (ticks: number): number => Math.ceil(ticks * crowding(size));
  const min = stretched(settings.electionTimeoutTicks.min);
  return {
    ...settings,
    electionTimeoutTicks: { min, max: Math.max(settings.electionTimeoutTicks.max, 4 * min) },
    heartbeatTicks: stretched(settings.heartbeatTicks),
    quietTicks: stretched(settings.quietTicks),
  };
}

/** @throws InvariantViolation naming the first setting that cannot work. */
export function checkSettings(settings: Settings): void {
  const { electionTimeoutTicks, priority, trailingEntries, quietTicks, ...others } = settings;
  const { leaseReads, promptCommits = false, ...numbers } = others;
  const { min, max } = electionTimeoutTicks;
  for (const [name, value] of Object.entries({ priority, trailingEntries, quietTicks })) {
    assert(Number.isSafeInteger(value) && value >= 0, `${name} must be a whole number: ${value}`);
  }
  for (const [name, value] of Object.entries({ leaseReads, promptCommits })) {
    assert(typeof value === 'boolean', `${name} must be true or false: ${value}`);
  }
  for (const [name, value] of Object.entries({ min, max, ...numbers })) {
    assert(
      Number.isSafeInteger(value) && value > 0,
      `${name} must be a positive integer: ${value}`,
    );
  }
  assert(
    max >= 2 * min,
    `electionTimeoutTicks: T is at most half of max, so max ${max} must be at least ${2 * min}`,
  );
  assert(
    settings.heartbeatTicks < min,
    `heartbeatTicks ${settings.heartbeatTicks} must be below electionTimeoutTicks.min ${min}`,
  );
}
