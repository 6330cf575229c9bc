/** A solution of the course, whose mutants are graded. */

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
  /** Starts the host that runs the mutants. */
  host(): Host;
}

/** Runs one text at a time: first the solution's, then those of mutants. An endless loop is a crash. */
export interface Host {
  load(source: string): void;
  check(stage: Stage): Promise<Failure | null>;
}

export function sourceOf({ file }: Solution): string {
  return readFileSync(repositoryFile(`course/${file}`), 'utf8');
}
