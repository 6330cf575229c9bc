/** Timeouts for responses from peers. They adapt to the timer flags and the network latency. */

import { membersOf } from '../../../raft/index.ts';
import type { Member } from './member.ts';

/** How long a quorum may take to answer, in milliseconds. It is at least a second, because processes stall. */
export const quorumWaitMs = ({ replica }: Pick<Member, 'replica'>): number =>
  Math.max(1000, replica.responseTimeoutMs());

/** The usual round trip to the farthest member, in milliseconds. */
export function roundTripMs({ replica }: Pick<Member, 'replica'>): number {
  const members = membersOf(replica.status().membership);
  return Math.max(0, ...members.map((node) => replica.measures(node)?.roundTripMs ?? 0));
}
