/**
 * Per-peer link measurements reported by the driver. The election timeout suits the links to a quorum
 * (adaptive-timeout.ts), but the link to one peer may have much higher latency, lower bandwidth or more loss. The
 * reports are optional.
 */

import type { RaftState, RaftView } from '../state.ts';
import type { NodeId } from '../types.ts';

type TimingState = Pick<RaftView, 'timers'>;

/** The response timeout that the driver measured for this peer, in ticks, or 0 if it reported none. */
export function linkTicks({ timers }: TimingState, peer: NodeId): number {
  for (const link of timers.links) if (link.peer === peer) return link.ticks;
  return 0;
}

/** How long to wait for this peer's response: the election timeout, or longer on a slow link. */
export function responseTimeoutFor(state: TimingState, peer: NodeId): number {
  return Math.max(state.timers.electionTicks, linkTicks(state, peer));
}

/** The largest `responseTimeoutFor` of any peer. */
export function maxResponseTimeout({ timers }: TimingState): number {
  return timers.links.reduce(
    (maxTicks, { ticks }) => Math.max(maxTicks, ticks),
    timers.electionTicks,
  );
}

export function recordLinkTimeout(state: RaftState<unknown>, peer: NodeId, ticks: number): void {
  state.timers.links = state.timers.links.filter((link) => link.peer !== peer);
  if (ticks > 0) state.timers.links.push({ peer, ticks });
}
