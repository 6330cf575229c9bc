/**
 * Reads the list of mutants that are expected to pass the grader. Each paragraph of the list has a one-line
 * justification, followed by the indented names of the mutants that it covers.
 */

import { readFileSync } from 'node:fs';
import { repositoryFile } from '../../../../support/process.ts';
import type { Mutant } from './mutants.ts';
import type { Solution } from './solution.ts';

export function listPathOf({ file }: Solution): string {
  return `test/lab/teach/course/mutants/${file}.harmless`;
}

/** Returns the names of the solution's mutants that are listed as harmless. */
export function readHarmlessMutants(solution: Solution): string[] {
  const paragraphs = readFileSync(repositoryFile(listPathOf(solution)), 'utf8').split(/\n\n+/);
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
      `${listPathOf(solution)}: expected a sentence, then indented mutants:\n${paragraph}`,
    );
  });
}

/** Returns the names in `listed` that match no mutant or appear more than once. */
export function unknownOrDuplicate(
  listed: readonly string[],
  mutants: readonly Mutant[],
): string[] {
  const unused = new Set(mutants.map(({ name }) => name));
  return listed.filter((name) => !unused.delete(name));
}
