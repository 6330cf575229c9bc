/** Formats numbers, and names outcomes and faults. */

import type { Outcome } from './input.ts';

export const outcomeLabels: { readonly [O in Outcome]: string } = {
  ok: 'ok',
  no: 'negative reply',
  fail: 'fail',
  info: 'info',
};

export function formatMs(ms: number): string {
  if (ms >= 10_000) return `${(ms / 1000).toFixed(1)} s`;
  return `${ms < 10 ? ms.toFixed(2) : ms.toFixed(0)} ms`;
}

/** Formats a time as seconds since the start of the run. */
export function formatTime(ms: number): string {
  return `${(ms / 1000).toFixed(3)} s`;
}

/** Formats a fraction as a percentage. Rounds down, so that only exactly 1 is shown as 100 %. */
export function percent(fraction: number): string {
  // The epsilon keeps floating-point error from rounding an exact percentage down.
  return `${(Math.floor(1000 * fraction + 1e-9) / 10).toFixed(1)} %`;
}

/** Explains requests that succeeded although the injected faults left no way to serve them. */
export function whyAnsweredAnyway(
  answersAlone: boolean | 'sometimes',
  forwardsAsClient: boolean,
): string {
  if (answersAlone !== false)
    return 'although their node was not running, which indicates a bug in the test harness';
  return forwardsAsClient
    ? 'although their node had no quorum. That can be correct: these nodes forward requests with the client as src, which bypasses partitions. If a read was stale, the usual bug is a leader that serves reads from its local state'
    : 'without a quorum. The usual bug is a leader that serves reads from its local state, which is safe only under a lease';
}
