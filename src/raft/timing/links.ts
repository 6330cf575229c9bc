/**
 * What a driver reports about the links with other nodes. The election timeout T suits the network
 * of a quorum (adaptive-timeout.ts), but the link with one node may be much longer, thinner or
 * lossier. A driver need not report anything, and safety does not depend on this file.
 */

import { progressOf } from '../progress.ts';
import type { RaftState } from '../state.ts';
import type { NodeId } from '../types.ts';

type Timed = Pick<RaftState<unknown>, 'electionTicks'> & {
  readonly links: Readonly<RaftState<unknown>['links']>;
};

/** How long an answer of this peer may take by the driver's measurement, in ticks; 0 without one. */
export function linkTicks({ links }: Timed, peer: NodeId): number {
  for (const link of links) if (link.peer === peer) return link.ticks;
  return 0;
}

/** How long a node waits for an answer of this peer: T, or longer on a slow link. */
export function patienceFor(state: Timed, peer: NodeId): number {
  return Math.max(state.electionTicks, linkTicks(state, peer));
}

/** `patienceFor` the peer with the slowest link. */
export function longestPatience({ electionTicks, links }: Timed): number {
  return links.reduce((longest, { ticks }) => Math.max(longest, ticks), electionTicks);
}

export function noteLink(state: RaftState<unknown>, peer: NodeId, ticks: number): void {
  state.links = state.links.filter((link) => link.peer !== peer);
  if (ticks > 0) state.links.push({ peer, ticks });
}

/**
 * Records progress of a long message to or from a peer. Like a heartbeat or its response, this shows that the leader or
 * follower is alive. It confirms no read and no lease, because the bytes have no term yet.
 */
export function noteAlive(state: RaftState<unknown>, peer: NodeId): void {
  const { role } = state;
  if (role.kind === 'follower' && role.leader === peer) {
    state.leaderHeardTicks = state.ticks;
    state.electionElapsedTicks = 0;
  }
  const progress = role.kind === 'leader' ? progressOf(role, peer) : null;
  if (progress === null) return;
  progress.ticksSinceContact = 0;
  // The round trip of the timed append would now measure the size of the messages, not the latency.
  progress.timedAppend = null;
}
