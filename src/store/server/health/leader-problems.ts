/** Messages for the conditions of a member without a leader. */

import { bareSetting, phrase, setting } from '../../../common/phrase.ts';
import { majority, type RaftStatus } from '../../../raft/index.ts';
import type { Peers } from '../cluster/peers.ts';
import type { Problem } from '../log/problems.ts';

type PeersView = Pick<Peers, 'guard' | 'nameOf' | 'isReachable'>;

const docsHint = 'see "When a majority is lost" in docs/store/backup.md';
const lastResort = `If they are permanently lost, ${docsHint}`;

export function noLeaderProblem({ id, membership }: RaftStatus, peers: PeersView): Problem {
  const { voters } = membership;
  const missing = voters.filter((node) => node !== id && !peers.isReachable(node));
  const names = missing.map((node) => peers.nameOf(node)).join(', ');
  const quorum = majority(voters.length);
  const reached = `this member reaches ${voters.length - missing.length} of ${voters.length} voters, and ${quorum} are needed`;
  const count = missing.length === 0 ? reached : `${reached}. Missing: ${names}`;
  const { admissionStatus } = peers.guard;
  const notAdmitted = { what: 'this member is not admitted to a cluster yet' };
  switch (admissionStatus.kind) {
    case 'founding':
      return {
        ...notAdmitted,
        cause: `the cluster is not bootstrapped yet: ${count}`,
        remedy: phrase`start a majority of the members, all with the same ${bareSetting('initial-cluster')}`,
      };
    case 'waiting':
      return {
        ...notAdmitted,
        cause: `the other members have not admitted this member: ${count}`,
        remedy: `a majority of the members must be running, not counting this member. ${lastResort}`,
      };
    case 'lost':
      return {
        ...notAdmitted,
        cause: admissionStatus.reason,
        remedy: `to rejoin, a majority of the members must be running, not counting this member, and its previous incarnation must be stopped. Run the doctor against a member that has its data. ${lastResort}`,
      };
  }
  const hasMajority = voters.length - missing.length >= quorum;
  return {
    what: 'there is no leader',
    cause: hasMajority ? `no election succeeds, although ${count}` : count,
    remedy: hasMajority
      ? 'read the logs of the other members: they may not be admitted yet, their disks may stall, or they may not reach this one'
      : `start the missing members, or repair the connections with them. ${lastResort}`,
  };
}

export function lostMajorityProblem({ membership }: RaftStatus, peers: PeersView): Problem {
  const voters = [...new Set([...membership.voters, ...membership.outgoing])];
  const namesOf = (nodes: readonly string[]): string =>
    nodes.map((node) => peers.nameOf(node)).join(', ');
  const lost = namesOf(voters.filter((node) => peers.guard.hasLostData(node)));
  return {
    what: 'too many voters have lost their data',
    cause: `the voters are ${namesOf(voters)}, and the data of ${lost} is gone. The remaining voters lack a quorum, so no member can rejoin. That happens when a member is replaced before the previous one is ready`,
    remedy: phrase`replace no further member. If the old directory of ${lost} still exists, start the member with that directory. Otherwise restart a voter that has its data with ${setting('force-new-cluster')}, and add the others again: ${docsHint}`,
  };
}
