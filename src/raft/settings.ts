/** The core's settings, with their defaults and validation. */

import { assert } from './assert.ts';

/** The Raft core's settings. Poor values affect only performance, except that `leaseReads` can affect safety. */
export interface Settings {
  /**
   * The bounds of the adaptive election timeout, in ticks. The current base timeout, T, is at least `min` and at most
   * half of `max`. A node starts an election when it has not heard from a leader for a random time in [T, 4/3 T), or up
   * to `max` after failed elections and in large clusters. A follower that heard from its leader within T grants no
   * vote, and a leader that has lost contact with a quorum steps down. If leases are used, `min` must be the same on
   * all nodes.
   */
  readonly electionTimeoutTicks: { readonly min: number; readonly max: number };
  /**
   * The maximum interval between a busy leader's messages to a follower, in ticks, while the election timeout is at its
   * minimum. An idle leader may use up to about three times this interval, and extends the election timeout to match.
   */
  readonly heartbeatTicks: number;
  /**
   * How long a follower may be silent before the leader polls it with a heartbeat, in ticks. The value scales with the
   * adaptive election timeout. Until then, the leader sends only commit hints (heartbeats that need no response). With
   * 0, or with lease reads, it sends a regular heartbeat every `heartbeatTicks`.
   */
  readonly quietTicks: number;
  /** The maximum number of entries in one append. */
  readonly maxAppendEntries: number;
  /** The maximum size of the entries in one append, in bytes. A larger entry is sent alone. */
  readonly maxAppendBytes: number;
  /** The maximum number of unacknowledged appends per follower. */
  readonly maxInflightAppends: number;
  /** The maximum total size of the unacknowledged appends per follower, in bytes. */
  readonly maxInflightBytes: number;
  /** A leader rejects proposals when this many entries are uncommitted, or this many are not yet on its own disk. */
  readonly maxUncommittedEntries: number;
  /** A leader rejects proposals when this many bytes are uncommitted, or this many are not yet on its own disk. */
  readonly maxUncommittedBytes: number;
  /** The maximum number of reads waiting for confirmation. */
  readonly maxPendingReads: number;
  /** A snapshot is due when this many entries were applied since the last one. */
  readonly snapshotEntries: number;
  /** A snapshot is due when this many bytes of entries were applied since the last one. */
  readonly snapshotBytes: number;
  /**
   * Whether snapshots may be due earlier than that, at a different index on each voter. Otherwise all nodes take them
   * at the same time, which stalls the cluster if a snapshot blocks a node. Default: false.
   */
  readonly staggerSnapshots?: boolean;
  /**
   * The number of entries kept before a snapshot's end, for followers that are a little behind.
   * Fewer are kept if their total size would exceed `trailingBytes`.
   */
  readonly trailingEntries: number;
  /** The maximum total size of the `trailingEntries`, in bytes. Default: `snapshotBytes`. */
  readonly trailingBytes?: number;
  /** The maximum size of a snapshot chunk, in bytes. */
  readonly maxSnapshotChunkBytes: number;
  /**
   * The maximum number of replication rounds that a new voter gets to catch up before the membership change is aborted.
   * (Dissertation 4.2.1)
   */
  readonly maxCatchUpRounds: number;
  /** This node's leadership priority. A leader transfers leadership to a healthy voter with a higher priority. */
  readonly priority: number;
  /**
   * Whether reads may use the leader's lease. It must be the same on all nodes, and is safe only if
   * their tick rates differ by less than one eighth. Before each read, the driver must deliver any
   * ticks that it missed while its process was stalled.
   */
  readonly leaseReads: boolean;
  /**
   * Whether the leader sends a new commit index to its followers immediately, even if it has nothing else
   * to send. This costs a message, and helps clients that wait for changes at a follower.
   * Default: false, so followers learn the commit index from the next message.
   */
  readonly promptCommits?: boolean;
  /** For experiments. If false, a node starts an election as soon as its timer expires. Default: true. */
  readonly preVote?: boolean;
  /** For experiments. If false, a leader does not step down when it loses contact with a quorum. Default: true. */
  readonly checkQuorum?: boolean;
}

/**
 * The default settings. With 10 ms ticks, they need no tuning for a cluster on a single machine, or on a network with
 * up to 100 ms of latency.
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

/** The default timeouts and intervals suit clusters of up to this many nodes. */
export const smallClusterSize = 7;

/**
 * The factor by which timeouts grow in a large cluster: a node's number of peers, divided by the number of peers in a
 * cluster of `smallClusterSize` nodes. It is at least 1.
 */
export function clusterScale(size: number): number {
  return Math.max(1, (size - 1) / (smallClusterSize - 1));
}

/**
 * Scales the settings to a cluster size. Beyond seven nodes, timeouts and intervals grow with the number of peers, so
 * that a node sends no more heartbeats or vote requests per second than in a cluster of seven.
 */
export function settingsForSize(settings: Settings, size: number): Settings {
  if (size <= smallClusterSize) return settings;
  const scaled = (ticks: number): number => Math.ceil(ticks * clusterScale(size));
  const min = scaled(settings.electionTimeoutTicks.min);
  return {
    ...settings,
    electionTimeoutTicks: { min, max: Math.max(settings.electionTimeoutTicks.max, 4 * min) },
    heartbeatTicks: scaled(settings.heartbeatTicks),
    quietTicks: scaled(settings.quietTicks),
  };
}

/** @throws InvariantViolation naming the first invalid setting. */
export function checkSettings(settings: Settings): void {
  const { electionTimeoutTicks, priority, trailingEntries, quietTicks, ...others } = settings;
  const { leaseReads, promptCommits = false, staggerSnapshots = false, ...rest } = others;
  const { preVote = true, checkQuorum = true, ...numbers } = rest;
  const switches = { leaseReads, promptCommits, staggerSnapshots, preVote, checkQuorum };
  const { min, max } = electionTimeoutTicks;
  for (const [name, value] of Object.entries({ priority, trailingEntries, quietTicks })) {
    assert(
      Number.isSafeInteger(value) && value >= 0,
      `${name} must be a non-negative integer: ${value}`,
    );
  }
  for (const [name, value] of Object.entries(switches)) {
    assert(typeof value === 'boolean', `${name} must be true or false: ${value}`);
  }
  for (const [name, value] of Object.entries({ min, max, ...numbers })) {
    assert(
      Number.isSafeInteger(value) && value > 0,
      `${name} must be a positive integer: ${value}`,
    );
  }
  assert(!leaseReads || (preVote && checkQuorum), 'leaseReads requires preVote and checkQuorum');
  assert(max >= 2 * min, `electionTimeoutTicks.max ${max} must be at least ${2 * min} (twice min)`);
  assert(
    settings.heartbeatTicks < min,
    `heartbeatTicks ${settings.heartbeatTicks} must be below electionTimeoutTicks.min ${min}`,
  );
}
