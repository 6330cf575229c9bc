/**
 * A leader must not begin a membership change whose new voters lack a working majority. The joint configuration would
 * stop the cluster, and undoing it would need that same majority.
 */

import { majority, type RaftStatus } from '../../raft/index.ts';

/** Whether a node is this leader, or has responded to it within `ticks`. The default allows for an idle follower. */
export function isResponsive(
  { id, peers, electionTicks }: RaftStatus,
  node: string,
  ticks: number = 2 * electionTicks,
): boolean {
  if (node === id) return true;
  // A newly elected leader treats every peer as recently contacted, so only a peer's match index proves that it has
  // responded.
  return peers.some(
    ({ peer, ticksSinceContact, matchIndex }) =>
      peer === node && ticksSinceContact < ticks && matchIndex > 0,
  );
}

export function hasWorkingMajority(
  voters: readonly string[],
  isWorking: (voter: string) => boolean,
): boolean {
  return voters.filter((voter) => isWorking(voter)).length >= majority(voters.length);
}
