/**
 * Defines what a quorum is. Elections, commitment, reads and the leader's check for lost contact
 * all use these functions.
 *
 * While the voters change, both groups decide together: a majority of the old voters and a majority
 * of the new ones are needed (joint consensus; paper 6, dissertation 4.3). Learners receive the log
 * and never count.
 */

import type { Membership, NodeId } from './types.ts';

/** Creates a simple (non-joint) membership. */
export function membershipOf(
  voters: readonly NodeId[],
  learners: readonly NodeId[] = [],
): Membership {
  return { voters, outgoing: [], learners };
}

/** Whether this is a joint configuration, which needs majorities of both the old and the new voters. */
export function isJoint(membership: Membership): boolean {
  return membership.outgoing.length > 0;
}

/** Whether this node is a voter, in the old or the new group. */
export function isVoter(membership: Membership, node: NodeId): boolean {
  return membership.voters.includes(node) || membership.outgoing.includes(node);
}

/** The union of the old and the new voters. */
export function allVoters(membership: Membership): readonly NodeId[] {
  return isJoint(membership)
    ? [...new Set([...membership.voters, ...membership.outgoing])]
    : membership.voters;
}

/** All voters and learners, without duplicates. */
export function membersOf(membership: Membership): readonly NodeId[] {
  return [...new Set([...membership.voters, ...membership.outgoing, ...membership.learners])];
}

/** Whether two lists contain the same nodes, in any order. */
export function isSameGroup(a: readonly NodeId[], b: readonly NodeId[]): boolean {
  return a.length === b.length && a.every((node) => b.includes(node));
}

/** Describes what is wrong with the requested voters and learners, or returns null. */
export function membershipProblem(
  voters: readonly NodeId[],
  learners: readonly NodeId[],
): string | null {
  if (voters.length === 0) return 'a cluster needs a voter';
  const all = [...voters, ...learners];
  const repeated = all.find((node, position) => all.indexOf(node) !== position);
  return repeated === undefined ? null : `${repeated} is named twice`;
}

/** The size of a majority. Any two groups of this size have a voter in common. */
export function majority(voterCount: number): number {
  return Math.floor(voterCount / 2) + 1;
}

/** Whether a majority of the voters satisfies `agrees`. A joint configuration needs a majority of both groups. */
export function hasQuorum(membership: Membership, agrees: (voter: NodeId) => boolean): boolean {
  const { voters, outgoing } = membership;
  return hasMajority(voters, agrees) && (outgoing.length === 0 || hasMajority(outgoing, agrees));
}

/**
 * Returns the highest value, such as a match index, that a majority of voters has reached. In a joint configuration,
 * majorities of both the old and the new voters must have reached it.
 */
export function quorumValue(membership: Membership, reached: (voter: NodeId) => number): number {
  const { voters, outgoing } = membership;
  const value = majorityValue(voters, reached);
  return outgoing.length === 0 ? value : Math.min(value, majorityValue(outgoing, reached));
}

function hasMajority(voters: readonly NodeId[], agrees: (voter: NodeId) => boolean): boolean {
  let agreeing = 0;
  for (const voter of voters) if (agrees(voter)) agreeing++;
  return agreeing >= majority(voters.length);
}

function majorityValue(voters: readonly NodeId[], reached: (voter: NodeId) => number): number {
  // Sort in descending order. Insertion sort is used for speed, because this runs for every acknowledgement.
  const values = new Array<number>(voters.length);
  let count = 0;
  for (const voter of voters) {
    const value = reached(voter);
    let at = count++;
    for (; at > 0 && (values[at - 1] ?? 0) < value; at--) values[at] = values[at - 1] ?? 0;
    values[at] = value;
  }
  return values[majority(count) - 1] ?? 0;
}
