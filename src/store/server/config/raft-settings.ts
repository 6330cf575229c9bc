/** Derives the Raft settings from the store's flags. */

import { defaultSettings, type Settings } from '../../../raft/index.ts';
import { defaultTickMs } from '../../../replica/index.ts';
import type { Thresholds } from '../../tuning/thresholds.ts';

/** The heartbeat interval and the election timeout. */
export interface ElectionTimes {
  readonly heartbeatMs: number;
  readonly electionMs: number;
}

/**
 * As in etcd, the leader expects a response to every heartbeat, and steps down after one election timeout without a
 * quorum. The configured election timeout is a minimum: on a slow network, the timeout can still grow to at least the
 * default maximum.
 */
function electionSettings({ heartbeatMs, electionMs }: ElectionTimes): Partial<Settings> {
  const ticks = (ms: number): number => Math.ceil(ms / defaultTickMs);
  const { electionTimeoutTicks } = defaultSettings;
  const min = Math.max(electionTimeoutTicks.min, ticks(electionMs));
  return {
    electionTimeoutTicks: { min, max: Math.max(electionTimeoutTicks.max, 2 * min) },
    heartbeatTicks: ticks(heartbeatMs),
    quietTicks: 0,
  };
}

interface RaftFlags {
  readonly snapshotCount: number;
  readonly electionTimes: ElectionTimes | null;
  readonly thresholds: Thresholds;
}

/**
 * A snapshot is due after 70% to 100% of `snapshotCount` entries, or of `logBytes`.
 *
 * @param seed a random non-negative integer
 */
export function raftSettings(flags: RaftFlags, seed: number): Settings {
  const { snapshotCount, electionTimes: times } = flags;
  const { logBytes, snapshotChunkBytes } = flags.thresholds;
  const { trailingEntries, maxInflightBytes } = defaultSettings;
  // Add jitter so that the members take snapshots at different times, because a snapshot slows a member down.
  const jitterFactor = 1 - (seed % 300) / 1000;
  const snapshotEntries = Math.ceil(snapshotCount * jitterFactor);
  return {
    ...defaultSettings,
    ...(times === null ? {} : electionSettings(times)),
    snapshotEntries,
    snapshotBytes: Math.ceil(logBytes * jitterFactor),
    maxSnapshotChunkBytes: snapshotChunkBytes,
    maxUncommittedBytes: 2 * logBytes,
    maxInflightBytes: Math.min(maxInflightBytes, logBytes),
    trailingEntries: Math.min(trailingEntries, snapshotEntries),
    trailingBytes: 2 * logBytes,
    // Send commit index updates immediately, because watches on followers wait for them.
    promptCommits: true,
  };
}
