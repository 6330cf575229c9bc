/** The flags for size limits and intervals. As in etcd, 0 selects the default for most of them. */

import { bareSetting, phrase, setting } from '../../../common/phrase.ts';
import type { Thresholds } from '../../tuning/thresholds.ts';
import { defaults, type ValueName } from './flag-table.ts';
import { duration, FlagFault, unitsMs } from './flag-values.ts';
import { thresholdsOf } from './memory.ts';
import type { ElectionTimes } from './raft-settings.ts';
import { type RawFlags, withoutEffect } from './raw-flags.ts';

/** How much history automatic compaction keeps. */
export type Retention =
  | { readonly mode: 'periodic'; readonly ms: number }
  | { readonly mode: 'revision'; readonly revisions: number };

export interface TuningFlags {
  readonly snapshotCount: number;
  /** Null for adaptive timeouts, which are as short as the network allows. */
  readonly electionTimes: ElectionTimes | null;
  readonly maxRequestBytes: number;
  readonly maxTxnOps: number;
  /** The maximum state size, in bytes. */
  readonly quotaBytes: number;
  /** Null: the history is not compacted regularly. */
  readonly retention: Retention | null;
  /** Whether the oldest history is compacted when the quota or a disk is nearly full. */
  readonly compactsForSpace: boolean;
  /** The interval between progress notifications for idle watches that request them. */
  readonly progressIntervalMs: number;
  /** The interval between corruption checks, in which members compare their keys; 0 for never. */
  readonly corruptCheckMs: number;
  /** Whether to run a corruption check at startup. */
  readonly hasInitialCorruptCheck: boolean;
  /** The threshold above which a request is logged as slow, in milliseconds. */
  readonly slowMs: number;
  readonly thresholds: Thresholds;
}

/** A quota that is effectively unlimited. */
const maxQuotaBytes = 2 ** 50;

/** The minimum interval of periodic tasks, in milliseconds. Shorter intervals would keep a member busy. */
const minIntervalMs = 100;

/** @throws FlagFault */
export function tuningOf(given: RawFlags): TuningFlags {
  const count = (name: ValueName, min = 0): number =>
    given.count(name, min) || Number(defaults[name]);
  const time = (name: ValueName): number =>
    given.duration(name, 0) || duration(name, defaults[name], 0);
  const thresholds = thresholdsOf(given);
  const quotaBytes = count('quota-backend-bytes', Number.NEGATIVE_INFINITY);
  const requestBytes = count('max-request-bytes');
  if (requestBytes > thresholds.longestRequestBytes) {
    const fields = { 'max-request-bytes': String(thresholds.longestRequestBytes) };
    const msg = 'requests are limited to less than --max-request-bytes, to fit in memory';
    given.remarks.push({ level: 'warn', msg, fields });
  }
  const checksMs = [
    given.duration('corrupt-check-time', 0),
    given.isOn('compact-hash-check-enabled') ? time('compact-hash-check-time') : 0,
  ].filter((ms) => ms > 0);
  return {
    thresholds,
    snapshotCount: count('snapshot-count'),
    electionTimes: electionTimesOf(given),
    maxRequestBytes: Math.min(requestBytes, thresholds.longestRequestBytes),
    maxTxnOps: given.count('max-txn-ops', 0),
    quotaBytes: quotaBytes < 0 ? maxQuotaBytes : Math.min(quotaBytes, maxQuotaBytes),
    retention: retentionOf(given),
    compactsForSpace: given.text('auto-compaction-mode') === 'space',
    progressIntervalMs: Math.max(minIntervalMs, time('watch-progress-notify-interval')),
    corruptCheckMs: checksMs.length === 0 ? 0 : Math.max(minIntervalMs, Math.min(...checksMs)),
    hasInitialCorruptCheck: given.isOn('initial-corrupt-check'),
    // A request's duration includes its apply time, so use the lower of etcd's two slow-request thresholds.
    slowMs: Math.min(
      time('warning-unary-request-duration'),
      time('warning-apply-duration') || Number.POSITIVE_INFINITY,
    ),
  };
}

function electionTimesOf(given: RawFlags): ElectionTimes | null {
  const heartbeatMs = given.count('heartbeat-interval', 1, 10_000);
  const electionMs = given.count('election-timeout', 5, 50_000);
  if (electionMs < 5 * heartbeatMs) {
    throw new FlagFault(
      phrase`${setting('election-timeout')} must be at least five times ${setting('heartbeat-interval')}, got ${electionMs} with ${heartbeatMs}`,
    );
  }
  const isGiven = given.has('heartbeat-interval') || given.has('election-timeout');
  return isGiven ? { heartbeatMs, electionMs } : null;
}

function retentionOf(given: RawFlags): Retention | null {
  const name = 'auto-compaction-retention';
  const mode =
    given.text('auto-compaction-mode') &&
    given.choice('auto-compaction-mode', ['periodic', 'revision', 'space']);
  const text = given.text(name);
  if (/^0*$|^0+[a-z]+$/.test(text)) return null;
  if (mode === 'space')
    throw new FlagFault(
      phrase`${setting('auto-compaction-mode')} is "space", which compacts only when space runs low and cannot be combined with ${bareSetting(name)}`,
    );
  const number = /^\d+$/.test(text) ? Number(text) : null;
  // A number without a unit means hours.
  const ms = number === null ? given.duration(name, 0) : number * unitsMs.h;
  if (mode !== 'revision') return ms > 0 ? { mode: 'periodic', ms } : null;
  if (number !== null) return { mode, revisions: number };
  // etcd would treat the duration's nanoseconds as a revision count, and so never compact.
  const reason = `${text} is not a number of revisions, so nothing is compacted`;
  given.remarks.push(withoutEffect(`--${name}`, reason, 'warn'));
  return null;
}
