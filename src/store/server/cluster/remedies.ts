/** Advice for the operator of a member that cannot join its cluster. */

import type { MemberFlags } from '../config/flags.ts';

const add = ({ name, advertisePeerUrls }: MemberFlags): string =>
  `etcdctl member add ${name} --peer-urls=${advertisePeerUrls.join()}`;

export const noAnswer =
  'no member of --initial-cluster answers: start this one when the others run';

export const noMajority = 'the members have no leader: start this one when a majority of them runs';

export const notAdded = (flags: MemberFlags): string =>
  `the cluster has no member at ${flags.advertisePeerUrls.join()}: add it by "${add(flags)}"`;

export const addAgain = (flags: MemberFlags): string =>
  `to add it again, delete ${flags.dataDir}, run "${add(flags)}", ` +
  'and start it with --initial-cluster-state existing';

export const replacement = (flags: MemberFlags): string =>
  `remove ${flags.name} by "etcdctl member remove ID"; ${addAgain(flags)}`;

/** For a member that has lost its votes or log entries. */
export const afterLoss = (flags: MemberFlags): string =>
  'It could vote twice. Start it on its present directory. If that is lost, start it with --rejoin ' +
  `while a majority of the members runs. Or ${replacement(flags)}`;

export const lostData = (flags: MemberFlags): string =>
  `${flags.name} has been a member of this cluster, and its data directory is empty. ${afterLoss(flags)}`;
