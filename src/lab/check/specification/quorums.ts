/** Quorum checks. (Paper 5.2; joint consensus: paper 6) */

import type { MembershipView } from './view.ts';

/** Whether a majority agrees. A joint membership needs majorities of both the old and the new voters. */
export function isQuorum(
  { voters, outgoing }: MembershipView,
  agrees: (voter: string) => boolean,
): boolean {
  return isMajority(voters, agrees) && (outgoing.length === 0 || isMajority(outgoing, agrees));
}

function isMajority(group: readonly string[], agrees: (voter: string) => boolean): boolean {
  let yes = 0;
  for (const voter of group) if (agrees(voter)) yes++;
  return 2 * yes > group.length;
}

export function isVoter({ voters, outgoing }: MembershipView, node: string): boolean {
  return voters.includes(node) || outgoing.includes(node);
}

export function isJoint({ outgoing }: MembershipView): boolean {
  return outgoing.length > 0;
}

/** Whether two lists name the same nodes. */
export function isSameGroup(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((name, at) => name === b[at] || b.includes(name));
}

export function isSameMembership(a: MembershipView, b: MembershipView): boolean {
  return (
    a === b ||
    (isSameGroup(a.voters, b.voters) &&
      isSameGroup(a.outgoing, b.outgoing) &&
      isSameGroup(a.learners, b.learners))
  );
}
