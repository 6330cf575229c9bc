/** Builds a course stage from checks. Each check is a list of test cases that share one fresh node process. */

import type { Program } from '../../program.ts';
import type { Failure, Stage } from '../../stage.ts';
import { Fixture, type FixtureOptions } from './scene.ts';

export type Case = (fixture: Fixture) => Promise<void>;

export interface Check extends Omit<FixtureOptions, 'stage'> {
  /** Test cases that run in order against the same node process. Each starts by calling `fixture.beginCase`. */
  readonly cases: readonly Case[];
}

/** Runs the checks, and returns the first failure or null. Rules introduced after `stage` are not enforced. */
export async function runChecks(
  program: Program,
  stage: number,
  checks: readonly Check[],
): Promise<Failure | null> {
  for (const { cases, ...options } of checks) {
    const failure = await new Fixture(program, { ...options, stage }).run(async (fixture) => {
      for (const testCase of cases) await testCase(fixture);
    });
    if (failure !== null) return failure;
  }
  return null;
}

export function stageOf(heading: Omit<Stage, 'check'>, checks: readonly Check[]): Stage {
  return { ...heading, check: (program) => runChecks(program, heading.number, checks) };
}
