/** How the store uses Raft. */

import { defaultSettings, type Settings } from '../../../raft/index.ts';
import { defaultTickMs } from '../../../replica/index.ts';
import type { Thresholds } from '../../tuning/thresholds.ts';

/** How often a leader sends something, and how long others wait for it before an election. */
export interface ElectionTimes {
  readonly heartbeatMs: number;
  readonly electionMs: number;
}

/**
 * As in etcd, the leader asks for an answer in each interval, and steps down after one election timeout without a
 * quorum. A timeout below the longest default one still grows if the network needs it.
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

/** A snapshot is due after about `snapshotCount` entries, or `logBytes`. @param seed a random whole number */
export function raftSettings(flags: RaftFlags, seed: number): Settings {
  const { snapshotCount, electionTimes: times } = flags;
  const { logBytes, snapshotChunkBytes } = flags.thresholds;
  const { trailingEntries, maxInflightBytes } = defaultSettings;
  // A snapshot slows a member down, so the members take theirs at different times.
  const share = 1 - (seed % 300) / 1000;
  const snapshotEntries = Math.ceil(snapshotCount * share);
  return {
    ...defaultSettings,
    ...(times === null ? {} : electionSettings(times)),
    snapshotEntries,
    snapshotBytes: Math.ceil(logBytes * share),
    maxSnapshotChunkBytes: snapshotChunkBytes,
    maxUncommittedBytes: 2 * logBytes,
    maxInflightBytes: Math.min(maxInflightBytes, logBytes),
    trailingEntries: Math.min(trailingEntries, snapshotEntries),
    trailingBytes: 2 * logBytes,
    // Watches wait for changes at every member.
    promptCommits: true,
  };
}
