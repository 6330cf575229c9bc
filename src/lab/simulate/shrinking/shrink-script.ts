/**
 * Shrinks a script that ends in a violation, by delta debugging (Zeller and Hildebrandt, "Simplifying and Isolating
 * Failure-Inducing Input", 2002). Lines are removed in large blocks and then one by one, and the remaining lines are
 * simplified. A line that can no longer run, because it depends on a removed line, is removed too.
 */

import type { ScenarioViolation } from '../scenario/checker.ts';
import type { ScenarioState } from '../scenario/command.ts';
import { performStep } from '../scenario/run.ts';
import { parseLine } from '../scenario/script.ts';
import { ScriptError } from '../scenario/script-error.ts';
import { World } from '../scenario/world.ts';
import { shortenings } from './shorter-lines.ts';

export interface ShrunkScript {
  readonly lines: readonly string[];
  readonly violation: ScenarioViolation;
  /** How many scripts were run. */
  readonly runs: number;
}

/** The result of a script that was run as far as possible. */
export interface Attempt {
  /** The lines that ran successfully, up to the violation. */
  readonly lines: readonly string[];
  readonly violation: ScenarioViolation | null;
}

/** Runs a script until a rule is violated, skipping the lines that cannot run. */
export function attemptScript(lines: readonly string[]): Attempt {
  const state: ScenarioState = { world: new World(), hidden: new Set() };
  const done: string[] = [];
  for (const [at, line] of lines.entries()) {
    const { step } = parseLine(line, at + 1);
    if (step === null) continue;
    try {
      performStep(state, step);
      done.push(line);
    } catch (error) {
      if (!(error instanceof ScriptError)) throw error;
    }
    const { world } = state;
    world.journal.take();
    if (world.checker.violation !== null)
      return { lines: done, violation: world.checker.violation };
  }
  return { lines: done, violation: null };
}

/** @param maxLines the maximum number of lines to run, over all attempts. Default: 1,000,000 */
export function shrinkScript(
  lines: readonly string[],
  violation: ScenarioViolation,
  maxLines = 1_000_000,
): ShrunkScript {
  const shrinker = new ScriptShrinker(lines, violation, maxLines);
  shrinker.shrink();
  return shrinker;
}

class ScriptShrinker implements ShrunkScript {
  lines: readonly string[];
  violation: ScenarioViolation;
  runs = 0;
  #linesLeft: number;

  constructor(lines: readonly string[], violation: ScenarioViolation, maxLines: number) {
    this.lines = lines;
    this.violation = violation;
    this.#linesLeft = maxLines;
  }

  shrink(): void {
    this.#removeGroups();
    for (let weight = Number.POSITIVE_INFINITY; this.#weight() < weight;) {
      weight = this.#weight();
      this.#removeBlocks();
      this.#shorten();
    }
    // Renaming nodes can fail if a membership change names a node outside the cluster. Then rename only the requests.
    if (!this.#rename(true)) this.#rename(false);
  }

  /** Renumbers nodes, commands and reads in order of appearance: `n1`, `c1`, `r1`. */
  #rename(withNodes: boolean): boolean {
    const nodes = withNodes ? ((this.lines[0] ?? '').match(/\bn\d+\b/g) ?? []) : [];
    const names = new Map(nodes.map((name, position) => [name, `n${position + 1}`]));
    const counts = new Map<string, number>();
    const renamed = this.lines.map((line) => {
      const [, start, name = ''] = /^((?:propose|read) \w+) ([cr]\d+)/.exec(line) ?? [];
      if (start !== undefined) {
        const letter = name.slice(0, 1);
        const count = (counts.get(letter) ?? 0) + 1;
        counts.set(letter, count);
        names.set(name, `${letter}${count}`);
      }
      return line.replaceAll(/\b[ncr]\d+\b/g, (word) => names.get(word) ?? word);
    });
    const { violation, lines } = this.#attempt(renamed);
    if (violation === null || lines.length < renamed.length) return false;
    if (!isSameViolation(violation, this.violation)) return false;
    this.lines = renamed;
    this.violation = violation;
    return true;
  }

  #weight(): number {
    return weightOf(this.lines);
  }

  /** Tries to remove all lines that share a node, a link or a command. */
  #removeGroups(): void {
    const words = new Set(this.lines.slice(1).flatMap((line) => groupsOf(line)));
    for (const word of words) {
      this.#try(this.lines.filter((line, at) => at === 0 || !groupsOf(line).includes(word)));
    }
  }

  /**
   * Tries to remove half of the lines, a quarter, and so on. Starts at the top, because the failure depends most on the
   * last lines.
   */
  #removeBlocks(): void {
    for (let size = this.lines.length >> 1; size >= 1; size >>= 1) {
      let from = 1;
      while (from < this.lines.length) {
        const { lines } = this;
        if (!this.#try([...lines.slice(0, from), ...lines.slice(from + size)])) from += size;
      }
    }
  }

  #shorten(): void {
    for (const shortening of shortenings) {
      for (let at = 0; at < this.lines.length; at++) {
        for (const shorter of shortening(this.lines, at)) if (this.#try(shorter)) break;
      }
    }
  }

  /** Accepts the candidate if it is smaller than the current script, and violates the same rule. */
  #try(candidate: readonly string[]): boolean {
    if (this.#linesLeft <= 0) return false;
    let attempt = this.#attempt(candidate);
    // A skipped line may have had a partial effect, so run the script again without it.
    if (attempt.lines.length < candidate.length) attempt = this.#attempt(attempt.lines);
    const { violation, lines } = attempt;
    if (violation === null || !isSameViolation(violation, this.violation)) return false;
    if (weightOf(lines) >= this.#weight()) return false;
    this.lines = lines;
    this.violation = violation;
    return true;
  }

  #attempt(lines: readonly string[]): Attempt {
    this.runs++;
    this.#linesLeft -= lines.length;
    return attemptScript(lines);
  }
}

/**
 * Returns the groups that a line belongs to. The shrinker tries to remove all lines of a group together. For example,
 * `read n1 r1` is in the groups `read` and `n1`.
 */
function groupsOf(line: string): readonly string[] {
  const [command = '', kind = ''] = line.split(' ');
  const [link = ''] = /\bfrom \w+ to \w+/.exec(line) ?? [];
  const nodes = line.match(/\bn\d+\b/g) ?? [];
  const group = command === 'deliver' ? `deliver ${kind}` : command;
  return [...new Set([group, ...nodes, ...(link === '' ? [] : [link])])];
}

function isSameViolation(a: ScenarioViolation, b: ScenarioViolation): boolean {
  const nameOf = ({ by, rule }: ScenarioViolation): string =>
    `${by} ${rule.replaceAll(/\d+/g, '#')}`;
  return nameOf(a) === nameOf(b);
}

/** Scores a script's size for comparison. The line count matters most, then the word count, then the tick count. */
function weightOf(lines: readonly string[]): number {
  let weight = 0;
  for (const line of lines) {
    const words = line.split(' ');
    weight += 1_000_000 + 1000 * words.length;
    if (words[0] === 'tick') weight += Math.min(999, Number(words.at(-1)) || 1);
  }
  return weight;
}
