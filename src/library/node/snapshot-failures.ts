/** Warns of slow and failed snapshots. A node whose snapshots fail keeps running until its log has grown too long. */

import { messageOf } from '../../common/message-of.ts';
import type { RaftView, Settings } from '../../raft/index.ts';
import { plainError } from '../errors.ts';
import type { Format } from '../formats.ts';
import type { Warnings } from '../warnings.ts';

export type SnapshotInterval = Pick<Settings, 'snapshotEntries' | 'snapshotBytes'>;

/** The maximum log size while snapshots fail or are postponed, as a multiple of the snapshot interval. The log is held in memory. */
const maxIntervals = 4;

/** @param minInterval the limit is a multiple of this or the configured snapshot interval, whichever is larger */
export function logLimitOf(
  settings: SnapshotInterval,
  minInterval: SnapshotInterval,
): { readonly maxEntries: number; readonly maxBytes: number } {
  return {
    maxEntries: maxIntervals * Math.max(settings.snapshotEntries, minInterval.snapshotEntries),
    maxBytes: maxIntervals * Math.max(settings.snapshotBytes, minInterval.snapshotBytes),
  };
}

/** Whether the log since the last snapshot has reached its maximum size. */
export function isLogFull(core: RaftView, minInterval: SnapshotInterval): boolean {
  const { log, snapshots } = core;
  const { maxEntries, maxBytes } = logLimitOf(core.settings, minInterval);
  const entries = log.entries.slice(Math.max(0, (snapshots.latest?.index ?? 0) - log.baseIndex));
  const bytes = entries.reduce((sum, entry) => sum + entry.bytes, 0);
  return entries.length >= maxEntries || bytes >= maxBytes;
}

/**
 * Warns that a snapshot has failed.
 *
 * @throws Error if the log is full. The node must then stop
 */
export function reportSnapshotFailure(
  error: unknown,
  core: RaftView,
  minInterval: SnapshotInterval,
  warnings: Warnings,
): void {
  const { maxEntries, maxBytes } = logLimitOf(core.settings, minInterval);
  const cause = `cannot take a snapshot: ${messageOf(error)}`;
  const limit = `${maxEntries} entries or ${Math.round(maxBytes / 2 ** 20)} MiB`;
  const remedy = 'Fix the machine and restart the node. No data is lost';
  if (isLogFull(core, minInterval)) {
    throw plainError(`${cause}. The log has reached its limit of ${limit}. ${remedy}`);
  }
  const consequence = `The node keeps its log and retries, but stops at ${limit}`;
  warnings.raise('RAFTWRIGHT_SNAPSHOT_FAILED', `${cause}. ${consequence}. ${remedy}`);
}

/** Encoding this much JSON at once takes longer than an election timeout. */
const maxBlockingBytes = 32 * 2 ** 20;

export function reportSnapshotTaken(
  bytes: number,
  format: Format<unknown>,
  warnings: Warnings,
): void {
  warnings.clear('RAFTWRIGHT_SNAPSHOT_FAILED');
  const isStreamed = format.encodeParts !== undefined || format.isDivisible === true;
  if (isStreamed || bytes <= maxBlockingBytes) return warnings.clear('RAFTWRIGHT_SNAPSHOT_SLOW');
  const message =
    `a snapshot of ${Math.round(bytes / 2 ** 20)} MiB was encoded at once, which blocks the node and can cause ` +
    'an election. To switch formats.snapshot to linesFormat, follow "Large states" in docs/library/snapshots.md';
  warnings.raise('RAFTWRIGHT_SNAPSHOT_SLOW', message);
}
