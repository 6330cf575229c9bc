/** Advice for the operator of a member that cannot join its cluster. */

import type { MemberFlags } from '../config/flags.ts';
import type { Problem } from '../log/problems.ts';

const add = ({ name, advertisePeerUrls }: MemberFlags): string =>
  `etcdctl member add ${name} --peer-urls=${advertisePeerUrls.join()}`;

/** Why a member cannot join yet. */
export type Obstacle = Pick<Problem, 'cause' | 'remedy'>;

export const adviceOf = ({ cause, remedy }: Obstacle): string => `${cause}: ${remedy}`;

export const noAnswer: Obstacle = {
  cause: 'no member of --initial-cluster answers',
  remedy: 'start this one when the others run, and can be reached',
};

export const noMajority: Obstacle = {
  cause: 'the members have no leader',
  remedy: 'start this one when a majority of them runs',
};

export const notAdded = (flags: MemberFlags): Obstacle => ({
  cause: `the cluster has no member at ${flags.advertisePeerUrls.join()}`,
  remedy: `add it by "${add(flags)}"`,
});

export const addAgain = (flags: MemberFlags): string =>
  `to add it again, move ${flags.dataDir} aside, run "${add(flags)}", ` +
  'and start it with --initial-cluster-state existing';

export const replacement = (flags: MemberFlags): string =>
  `remove ${flags.name} by "etcdctl member remove ID"; ${addAgain(flags)}`;

/** For a member that has lost its votes or log entries. */
export const afterLoss = (flags: MemberFlags): string =>
  'It could vote twice. Start it on its current data directory. If that is lost, start it with --rejoin ' +
  `while a majority of the members runs. Or ${replacement(flags)}`;

export const lostData = (flags: MemberFlags): string =>
  `${flags.name} has been a member of this cluster, and its data directory is empty. ${afterLoss(flags)}`;
