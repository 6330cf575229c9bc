/** Groups the rules that a node appears to violate after losing its term, vote, log or key-value map. */

import type { Rule } from '../../../../check/wire/violation.ts';
import * as rules from '../rules/index.ts';

export const termSymptoms: readonly Rule[] = [
  rules.termsNeverDecrease,
  rules.refuseStaleTerm,
  rules.refuseStaleLeader,
  rules.campaignInNewTerm,
];

export const voteSymptoms: readonly Rule[] = [rules.oneVotePerTerm, rules.voteForYourself];

export const logSymptoms: readonly Rule[] = [
  rules.storeEntries,
  rules.consistencyCheck,
  rules.advertiseLastEntry,
  rules.describeOwnLog,
  rules.leaderAppendOnly,
];

export const mapSymptoms: readonly Rule[] = [
  rules.applyInOrder,
  rules.answerAfterCommit,
  rules.confirmLeadership,
  rules.readCommittedOnly,
];

/** Returns all rules that are introduced before `stage`. */
export function rulesBefore(stage: number): Rule[] {
  return Object.values(rules).filter((rule) => rule.stage < stage);
}
