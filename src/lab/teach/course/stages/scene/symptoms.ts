/** Groups the rules that a node appears to violate after losing its term, vote, log or key-value map. */

import type { Rule } from '../../../../check/wire/mistake.ts';
import * as rules from '../rules/index.ts';

export const ofTerm: readonly Rule[] = [
  rules.termsNeverDecrease,
  rules.refuseStaleTerm,
  rules.refuseStaleLeader,
  rules.campaignInNewTerm,
];

export const ofVote: readonly Rule[] = [rules.oneVotePerTerm, rules.voteForYourself];

export const ofLog: readonly Rule[] = [
  rules.storeEntries,
  rules.consistencyCheck,
  rules.advertiseLastEntry,
  rules.describeOwnLog,
  rules.leaderAppendOnly,
];

export const ofMap: readonly Rule[] = [
  rules.applyInOrder,
  rules.answerAfterCommit,
  rules.confirmLeadership,
  rules.readCommittedOnly,
];

/** Returns all rules that are introduced before `stage`. */
export function before(stage: number): Rule[] {
  return Object.values(rules).filter((rule) => rule.stage < stage);
}
