/** A stage of the course, and what it says when a program fails. */

import type { Message, Program } from './program.ts';

/** A rule that a stage teaches. */
export interface Rule {
  /** The rule's id, such as `one-vote-per-term`. */
  readonly name: string;
  /** The rule in one sentence. */
  readonly text: string;
  /** What goes wrong for a client without it. */
  readonly harm: string;
  /** The section of the paper, such as `§5.2`, or null if the paper does not have the rule. */
  readonly paper: string | null;
  /** The page and section that explain the rule, below docs/learn: `guide/02-terms-and-elections.md#votes`. */
  readonly guide: string;
  /** From a nudge to the place of the error. None gives the code. */
  readonly hints: readonly string[];
}

/** Something that has happened in a check, at a virtual time in milliseconds. */
export type Happening = { readonly atMs: number } & (
  | { readonly kind: 'message'; readonly message: Message; readonly arrivesMs: number | null }
  | { readonly kind: 'crash' | 'restart'; readonly node: string }
  | { readonly kind: 'remark'; readonly text: string }
);

/** The program has broken a rule. */
export class Mistake extends Error {
  readonly rule: Rule;
  readonly expected: string;
  readonly came: string;

  constructor(rule: Rule, expected: string, came: string) {
    super(`${rule.name}: expected ${expected}, but ${came}`);
    this.rule = rule;
    this.expected = expected;
    this.came = came;
  }
}

export interface Failure {
  /** The situation, in a sentence or two. */
  readonly situation: string;
  readonly mistake: Mistake;
  /**
   * The few events that led to the mistake. The arrival time is null for a lost message, and Infinity for one in
   * flight.
   */
  readonly story: readonly Happening[];
}

export interface Stage {
  readonly number: number;
  readonly title: string;
  /** The stage's page in docs/learn/course: `02-terms-and-votes.md`. */
  readonly page: string;
  /** An extra is checked only on request. */
  readonly isExtra: boolean;
  /** Returns the first failure, or null if the program passes. */
  check(program: Program): Promise<Failure | null>;
}
