/**
 * Reads the list of a solution's harmless mutants. Each paragraph is a reason on one line, and then the
 * indented names of the mutants for which it holds.
 */

import { readFileSync } from 'node:fs';
import { repositoryFile } from '../../../../support/process.ts';
import type { Mutant } from './mutants.ts';
import type { Solution } from './solution.ts';

export function listOf({ file }: Solution): string {
  return `test/lab/teach/course/mutants/${file}.harmless`;
}

/** The names of the listed mutants. */
export function harmless(solution: Solution): string[] {
  const paragraphs = readFileSync(repositoryFile(listOf(solution)), 'utf8').split(/\n\n+/);
  return paragraphs.filter(Boolean).flatMap((paragraph) => {
    const [reason = '', ...names] = paragraph.trimEnd().split('\n');
    if (
      /^\S.*\.$/.test(reason) &&
      names.length > 0 &&
      names.every((name) => /^ {2}\S/.test(name))
    ) {
      return names.map((name) => name.trim());
    }
    throw new Error(
      `${listOf(solution)}: expected a sentence, then indented mutants:\n${paragraph}`,
    );
  });
}

/** The listed names that no mutant has, and those that are listed twice. */
export function misfits(listed: readonly string[], mutants: readonly Mutant[]): string[] {
  const unused = new Set(mutants.map(({ name }) => name));
  return listed.filter((name) => !unused.delete(name));
}
