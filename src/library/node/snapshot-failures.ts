/** Warns of slow and failed snapshots. A node whose snapshots fail keeps running until its log has grown too long. */

import { messageOf } from '../../common/message-of.ts';
import { defaultSettings, type RaftView } from '../../raft/index.ts';
import { plainError } from '../errors.ts';
import type { Format } from '../formats.ts';
import type { Host } from '../host.ts';
import type { Warnings } from '../warnings.ts';

type SnapshotInterval = Host['minSnapshotInterval'];

type Limits = Pick<Host, 'minSnapshotInterval' | 'heap'>;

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

/** Whether a postponed snapshot must be taken now. Half of the heap is left for taking it, and for the application. */
export function isLogFull(core: RaftView, host: Limits): boolean {
  return !fitsInHeap(core, host, 0.5) || hasReachedLimit(core, host);
}

/** Whether the log can grow until the next snapshot is due, within this share of the heap. A character may take two bytes. */
function fitsInHeap({ settings }: RaftView, host: Limits, share: number): boolean {
  const { usedBytes, maxBytes } = host.heap();
  const growthBytes = Math.min(settings.snapshotBytes, defaultSettings.snapshotBytes);
  return usedBytes + 2 * growthBytes <= share * maxBytes;
}

function hasReachedLimit(core: RaftView, { minSnapshotInterval }: Limits): boolean {
  const { log, snapshots } = core;
  const { maxEntries, maxBytes } = logLimitOf(core.settings, minSnapshotInterval);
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
  host: Limits,
  warnings: Warnings,
): void {
  const { maxEntries, maxBytes } = logLimitOf(core.settings, host.minSnapshotInterval);
  const cause = `cannot take a snapshot: ${messageOf(error)}`;
  const limit = `${maxEntries} entries or ${Math.round(maxBytes / 2 ** 20)} MiB`;
  const remedy = 'Fix the machine and restart the node. No data is lost';
  if (hasReachedLimit(core, host))
    throw plainError(`${cause}. The log has reached its limit of ${limit}. ${remedy}`);
  if (!fitsInHeap(core, host, 1))
    throw plainError(`${cause}. The heap has no room for a longer log. ${remedy}`);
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
