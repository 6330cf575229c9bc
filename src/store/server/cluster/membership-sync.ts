/** Reconciles the Raft configuration with the roster, which is the member list that clients have requested. */

import {
  bindingOf,
  type ClusterRecord,
  type Guard,
  hasWorkingMajority,
  isResponsive,
} from '../../../cluster/identity/index.ts';
import { asNodeId, type Membership, type RaftStatus } from '../../../raft/index.ts';
import type { Clock } from '../../../replica/index.ts';
import type { MachineReader } from '../machine/readers.ts';
import type { Member } from '../member/member.ts';

/** How often the leader compares the Raft configuration with the roster, in milliseconds. */
const pollMs = 200;

export interface DesiredMembership {
  readonly voters: readonly string[];
  readonly learners: readonly string[];
}

/**
 * Returns the next Raft membership. A new member stays a learner until it responds, so that it does not count towards a
 * quorum too early. Returns null if no change is needed, or if fewer than a majority of the proposed voters respond.
 */
export function nextMembership(
  status: RaftStatus,
  roster: MachineReader['roster'],
  cluster: ClusterRecord | null = null,
): DesiredMembership | null {
  const { membership } = status;
  if (membership.outgoing.length > 0) return null;
  const responds = (node: string): boolean => isResponsive(status, node);
  const current: readonly string[] = [...membership.voters, ...membership.learners];
  // Do not add a rejoining member back while its node ID is still bound to its old data directory: see
  // cluster/identity/admission.ts.
  const all = roster
    .nodesWith(membership)
    .filter((node) => current.includes(node) || !bindingOf(cluster, node)?.isAdmitted);
  const isVoter = (node: string): boolean =>
    (membership.voters as readonly string[]).includes(node) ||
    (roster.get(node)?.isLearner === false && current.includes(node) && responds(node));
  const voters = all.filter(isVoter);
  const learners = all.filter((node) => !isVoter(node));
  if (isSame(membership, { voters, learners })) return null;
  return hasWorkingMajority(voters, responds) ? { voters, learners } : null;
}

const isSame = (membership: Membership, { voters, learners }: DesiredMembership): boolean =>
  [...membership.voters].sort().join() === [...voters].sort().join() &&
  [...membership.learners].sort().join() === [...learners].sort().join();

export function syncMembership(member: Member, guard: Pick<Guard, 'cluster'>, clock: Clock): void {
  const { replica, machine } = member;
  let isBusy = false;
  const done = (): void => {
    isBusy = false;
  };
  const desiredMembership = (): DesiredMembership | null =>
    replica.leader === member.node
      ? nextMembership(replica.status(), machine.roster, guard.cluster)
      : null;
  const change = (): void => {
    const next = desiredMembership();
    if (next === null) return done();
    // If the change is refused, for example after an election, the current leader retries.
    void replica
      .changeMembership(next.voters.map(asNodeId), next.learners.map(asNodeId))
      .finally(done);
  };
  clock.every(pollMs, () => {
    if (isBusy || desiredMembership() === null) return;
    isBusy = true;
    // Do a linearizable read first. A new leader's roster may still list a member that Raft has already removed, and
    // the leader would add that member back.
    member.query(() => clock.defer(change), { timeoutMs: Number.POSITIVE_INFINITY, fail: done });
  });
}
