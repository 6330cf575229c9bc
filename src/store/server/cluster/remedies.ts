/** Advice for the operator of a member that cannot join its cluster. */

import {
  etcdctl,
  joinPhrases,
  phrase,
  rejoinSetting,
  setting,
  type Text,
} from '../../../common/phrase.ts';
import { type FailureCode, PhrasedError } from '../../../common/phrased-error.ts';
import { whenSafeToReplace } from '../../../common/replacement-advice.ts';
import type { MemberFlags } from '../config/flags.ts';
import type { Problem } from '../log/problems.ts';

const memberAddCommand = ({ name, advertisePeerUrls }: MemberFlags): Text =>
  phrase`${etcdctl} member add ${name} --peer-urls=${advertisePeerUrls.join()}`;

/** Why a member cannot join yet. */
export interface JoinBlocker extends Pick<Problem, 'cause' | 'remedy'> {
  readonly code: FailureCode;
}

export const noResponse: JoinBlocker = {
  code: 'NO_MAJORITY',
  cause: phrase`no member of ${setting('initial-cluster')} responds`,
  remedy: 'start this member when the others are running and reachable',
};

export const noMajority: JoinBlocker = {
  code: 'NO_MAJORITY',
  cause: 'the members have no leader',
  remedy: 'start this member when a majority of the members is running',
};

export const notAdded = (flags: MemberFlags): JoinBlocker => ({
  code: 'MEMBER_NOT_ADDED',
  cause: `the cluster has no member at ${flags.advertisePeerUrls.join()}`,
  remedy: phrase`add it with "${memberAddCommand(flags)}"`,
});

/** @param causes why each address has not answered */
export const joinFailedError = (
  { code, cause, remedy }: JoinBlocker,
  causes: readonly Text[],
): Error => new PhrasedError(joinPhrases([phrase`${cause}: ${remedy}`, ...causes], '. '), { code });

const addAgainAdvice = (flags: MemberFlags): Text =>
  joinPhrases([
    phrase`to add it again, move ${flags.dataDir} aside, run "${memberAddCommand(flags)}",`,
    phrase`and start it with ${setting('initial-cluster-state', 'existing')}`,
  ]);

export const memberRemovedError = (flags: MemberFlags): Error =>
  new PhrasedError(phrase`${flags.name} was removed from the cluster: ${addAgainAdvice(flags)}`, {
    code: 'MEMBER_REMOVED',
  });

export const replacementAdvice = (flags: MemberFlags): Text =>
  phrase`remove ${flags.name} with "${etcdctl} member remove ID"; ${addAgainAdvice(flags)}. ${whenSafeToReplace}`;

/** The error for a member that has lost its vote or log entries. */
export const lostDataError = (cause: string, flags: MemberFlags): Error =>
  new PhrasedError(
    joinPhrases([
      `${cause}. It could vote twice. Start it on its current data directory.`,
      phrase`If that directory is lost, start it with ${rejoinSetting} while a majority of the members is running.`,
      phrase`Or ${replacementAdvice(flags)}`,
    ]),
    { code: 'DIRECTORY_LOST' },
  );
