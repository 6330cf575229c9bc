/** How the store uses Raft. */

import { randomInt } from 'node:crypto';
import { defaultSettings, type Settings } from '../../../raft/index.ts';
import { defaultTickMs } from '../../../replica/index.ts';

/** How often a leader sends something, and how long others wait for it before an election. */
export interface ElectionTimes {
  readonly heartbeatMs: number;
  readonly electionMs: number;
}

/** Elections begin no earlier, and later if the network needs it. */
function electionSettings({ heartbeatMs, electionMs }: ElectionTimes): Partial<Settings> {
  const ticks = (ms: number): number => Math.ceil(ms / defaultTickMs);
  const { electionTimeoutTicks, heartbeatTicks, quietTicks } = defaultSettings;
  const min = Math.max(electionTimeoutTicks.min, ticks(electionMs));
  return {
    electionTimeoutTicks: { min, max: Math.max(electionTimeoutTicks.max, 4 * min) },
    heartbeatTicks: ticks(heartbeatMs),
    quietTicks: Math.ceil((quietTicks * ticks(heartbeatMs)) / heartbeatTicks),
  };
}

/** A snapshot is due after about `snapshotCount` entries, or `logBytes`. */
export function raftSettings(
  snapshotCount: number,
  times: ElectionTimes | null,
  logBytes: number,
): Settings {
  const { trailingEntries, maxInflightBytes } = defaultSettings;
  // A snapshot slows a member down, so the members take theirs at different times.
  const snapshotEntries = Math.ceil(snapshotCount * (1 - randomInt(300) / 1000));
  return {
    ...defaultSettings,
    ...(times === null ? {} : electionSettings(times)),
    snapshotEntries,
    snapshotBytes: logBytes,
    maxUncommittedBytes: 2 * logBytes,
    maxInflightBytes: Math.min(maxInflightBytes, logBytes),
    trailingEntries: Math.min(trailingEntries, snapshotEntries),
    trailingBytes: 2 * logBytes,
    // Watches wait for changes at every member.
    promptCommits: true,
  };
}
