/** The flags for size limits and intervals. As in etcd, 0 selects the default for most of them. */

import { bareSetting, phrase, setting } from '../../../common/phrase.ts';
import type { Thresholds } from '../../tuning/thresholds.ts';
import { defaults, type ValueFlagName } from './flag-table.ts';
import { FlagError, parseDuration, unitsMs } from './flag-values.ts';
import { thresholdsOf } from './memory.ts';
import type { ElectionTimes } from './raft-settings.ts';
import { noEffectNotice, type RawFlags } from './raw-flags.ts';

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

/** @throws FlagError */
export function tuningFlagsOf(rawFlags: RawFlags): TuningFlags {
  const count = (name: ValueFlagName, min = 0): number =>
    rawFlags.integer(name, min) || Number(defaults[name]);
  const time = (name: ValueFlagName): number =>
    rawFlags.duration(name, 0) || parseDuration(name, defaults[name], 0);
  const thresholds = thresholdsOf(rawFlags);
  const quotaBytes = count('quota-backend-bytes', Number.NEGATIVE_INFINITY);
  const requestBytes = count('max-request-bytes');
  if (requestBytes > thresholds.longestRequestBytes) {
    const fields = { 'max-request-bytes': String(thresholds.longestRequestBytes) };
    const msg = 'requests are limited to less than --max-request-bytes, to fit in memory';
    rawFlags.notices.push({ level: 'warn', msg, fields });
  }
  const checkIntervalsMs = [
    rawFlags.duration('corrupt-check-time', 0),
    rawFlags.isOn('compact-hash-check-enabled') ? time('compact-hash-check-time') : 0,
  ].filter((ms) => ms > 0);
  return {
    thresholds,
    snapshotCount: count('snapshot-count'),
    electionTimes: electionTimesOf(rawFlags),
    maxRequestBytes: Math.min(requestBytes, thresholds.longestRequestBytes),
    maxTxnOps: rawFlags.integer('max-txn-ops', 0),
    quotaBytes: quotaBytes < 0 ? maxQuotaBytes : Math.min(quotaBytes, maxQuotaBytes),
    retention: retentionOf(rawFlags),
    compactsForSpace: rawFlags.text('auto-compaction-mode') === 'space',
    progressIntervalMs: Math.max(minIntervalMs, time('watch-progress-notify-interval')),
    corruptCheckMs:
      checkIntervalsMs.length === 0 ? 0 : Math.max(minIntervalMs, Math.min(...checkIntervalsMs)),
    hasInitialCorruptCheck: rawFlags.isOn('initial-corrupt-check'),
    // A request's duration includes its apply time, so use the lower of etcd's two slow-request thresholds.
    slowMs: Math.min(
      time('warning-unary-request-duration'),
      time('warning-apply-duration') || Number.POSITIVE_INFINITY,
    ),
  };
}

function electionTimesOf(rawFlags: RawFlags): ElectionTimes | null {
  const heartbeatMs = rawFlags.integer('heartbeat-interval', 1, 10_000);
  const electionMs = rawFlags.integer('election-timeout', 5, 50_000);
  if (electionMs < 5 * heartbeatMs) {
    throw new FlagError(
      phrase`${setting('election-timeout')} must be at least five times ${setting('heartbeat-interval')}, got ${electionMs} with ${heartbeatMs}`,
    );
  }
  const isConfigured = rawFlags.has('heartbeat-interval') || rawFlags.has('election-timeout');
  return isConfigured ? { heartbeatMs, electionMs } : null;
}

function retentionOf(rawFlags: RawFlags): Retention | null {
  const name = 'auto-compaction-retention';
  const mode =
    rawFlags.text('auto-compaction-mode') &&
    rawFlags.choice('auto-compaction-mode', ['periodic', 'revision', 'space']);
  const text = rawFlags.text(name);
  if (/^0*$|^0+[a-z]+$/.test(text)) return null;
  if (mode === 'space')
    throw new FlagError(
      phrase`${setting('auto-compaction-mode')} is "space", which compacts only when space runs low and cannot be combined with ${bareSetting(name)}`,
    );
  const number = /^\d+$/.test(text) ? Number(text) : null;
  // A number without a unit means hours.
  const ms = number === null ? rawFlags.duration(name, 0) : number * unitsMs.h;
  if (mode !== 'revision') return ms > 0 ? { mode: 'periodic', ms } : null;
  if (number !== null) return { mode, revisions: number };
  // etcd would treat the duration's nanoseconds as a revision count, and so never compact.
  const reason = `${text} is not a number of revisions, so nothing is compacted`;
  rawFlags.notices.push(noEffectNotice(`--${name}`, reason, 'warn'));
  return null;
}
