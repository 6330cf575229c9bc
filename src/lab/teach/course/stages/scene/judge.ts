/** What all watchers of a scene share: the cluster, the time, and the choice of the rule to blame. */

import { Mistake, type Rule } from '../../../../check/wire/mistake.ts';
import type { StageRule } from '../rules/rule.ts';

export class Judge {
  nowMs = 0;
  /** The only peer that matters for the mistake, if there is one. */
  about: string | null = null;
  /** The learner's node. */
  readonly id: string;
  readonly size: number;
  readonly majority: number;
  /** Finds the cause of a symptom in all cases of the check, as `suspect` does in one. */
  causeOf: (symptom: Rule) => Rule = (symptom) => symptom;
  readonly #stage: number;
  readonly #suspects = new Map<Rule, Rule>();

  constructor(stage: number, id: string, size: number) {
    this.#stage = stage;
    this.id = id;
    this.size = size;
    this.majority = Math.floor(size / 2) + 1;
  }

  /** Ends the check. */
  fail(rule: Rule, expected: string, came: string, about: string | null = null): never {
    this.about = about;
    throw new Mistake(this.causeOf(this.#suspects.get(rule) ?? rule), expected, came);
  }

  /** Ends the check, unless a later stage teaches the rule. */
  object(rule: StageRule, expected: string, came: string, about: string | null = null): void {
    if (rule.stage <= this.#stage) this.fail(rule, expected, came, about);
  }

  /** Blames `cause` for these symptoms, because the node has shown in plainer cases that it knows them. */
  suspect(cause: Rule, ...symptoms: readonly Rule[]): void {
    for (const symptom of symptoms) this.#suspects.set(symptom, cause);
  }

  forgetSuspects(): void {
    this.#suspects.clear();
  }
}
