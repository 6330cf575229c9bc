/** Reports rule violations during a test, and holds the cluster size and virtual time that the safety checks share. */

import { type Rule, RuleViolation } from '../../../../check/wire/violation.ts';
import type { StageRule } from '../rules/rule.ts';

export class Checker {
  nowMs = 0;
  /** The peer involved in the violation, if there is only one. The trace omits messages of the others. */
  involvedPeer: string | null = null;
  /** The ID of the node under test. */
  readonly id: string;
  readonly size: number;
  readonly majority: number;
  /**
   * Maps a violated rule to the rule that is reported as its likely cause. Unlike `blame`, this mapping lasts across
   * test cases.
   */
  causeOf: (symptom: Rule) => Rule = (symptom) => symptom;
  readonly #stage: number;
  readonly #blamedCauses = new Map<Rule, Rule>();

  constructor(stage: number, id: string, size: number) {
    this.#stage = stage;
    this.id = id;
    this.size = size;
    this.majority = Math.floor(size / 2) + 1;
  }

  /** Fails the check by throwing a violation. */
  fail(rule: Rule, expected: string, actual: string, involvedPeer: string | null = null): never {
    this.involvedPeer = involvedPeer;
    throw new RuleViolation(this.causeOf(this.#blamedCauses.get(rule) ?? rule), expected, actual);
  }

  /** Fails the check, unless the rule is introduced only in a later stage. */
  failIfEnforced(
    rule: StageRule,
    expected: string,
    actual: string,
    involvedPeer: string | null = null,
  ): void {
    if (rule.stage <= this.#stage) this.fail(rule, expected, actual, involvedPeer);
  }

  /**
   * During the current test case, reports a violation of any rule in `symptoms` as a violation of `cause`. Use this
   * when the node has already obeyed those rules in simpler tests.
   */
  blame(cause: Rule, ...symptoms: readonly Rule[]): void {
    for (const symptom of symptoms) this.#blamedCauses.set(symptom, cause);
  }

  clearBlame(): void {
    this.#blamedCauses.clear();
  }
}
