/**
 * Compacts the keyspace automatically, as etcd's flags request: it keeps either a period of time or a number of
 * revisions. Only the leader compacts.
 */

import type { Clock } from '../../../replica/index.ts';

export type Retention =
  | { readonly mode: 'periodic'; readonly ms: number }
  | { readonly mode: 'revision'; readonly revisions: number };

export interface AutoCompactionOptions {
  readonly retention: Retention;
  readonly clock: Clock;
  /** The newest revision; null while this member does not lead. */
  readonly revision: () => number | null;
  readonly compact: (revision: number) => void;
}

/** The interval between compactions is a tenth of the retention, but at most this, in milliseconds. */
const longestIntervalMs = 5 * 60_000;

export function compactRegularly(options: AutoCompactionOptions): void {
  const { retention, clock, revision, compact } = options;
  const intervalMs =
    retention.mode === 'periodic'
      ? Math.min(longestIntervalMs, Math.max(1000, retention.ms / 10))
      : longestIntervalMs;
  /** Samples of the newest revision, oldest first. */
  let known: { readonly atMs: number; readonly revision: number }[] = [];
  clock.every(intervalMs, () => {
    const newest = revision();
    if (newest === null) {
      known = [];
      return;
    }
    if (retention.mode === 'revision') {
      if (newest > retention.revisions) compact(newest - retention.revisions);
      return;
    }
    const nowMs = clock.now();
    known.push({ atMs: nowMs, revision: newest });
    const old = known.findLastIndex(({ atMs }) => atMs <= nowMs - retention.ms);
    const last = known[old];
    if (last === undefined) return;
    known = known.slice(old + 1);
    compact(last.revision);
  });
}
