/** Describes a reference solution of the course for mutation testing. */

import { readFileSync } from 'node:fs';
import type { Failure, Stage } from '../../../../../src/lab/teach/course/stage.ts';
import { repositoryFile } from '../../../../support/process.ts';
import type { Mutant } from './mutants.ts';

export interface Solution {
  /** The solution's file in course/. */
  readonly file: string;
  /** The stages that the solution passes. */
  readonly stages: readonly Stage[];
  mutants(source: string): Mutant[];
  /** Creates the runtime that loads and grades this solution's mutants. */
  host(): Host;
}

/**
 * Loads and grades one program at a time: first the original solution, then each mutant. An infinite loop is reported
 * as a crash.
 */
export interface Host {
  load(source: string): void;
  check(stage: Stage): Promise<Failure | null>;
}

export function sourceOf({ file }: Solution): string {
  return readFileSync(repositoryFile(`course/${file}`), 'utf8');
}
