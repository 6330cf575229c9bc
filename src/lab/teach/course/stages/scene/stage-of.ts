/** Builds a course stage from checks. Each check is a list of test cases that share one fresh node process. */

import type { Program } from '../../program.ts';
import type { Failure, Stage } from '../../stage.ts';
import { Scene, type SceneOptions } from './scene.ts';

export type Case = (scene: Scene) => Promise<void>;

export interface Check extends Omit<SceneOptions, 'stage'> {
  /** Test cases that run in order against the same node process. Each starts by calling `fixture.beginCase`. */
  readonly cases: readonly Case[];
}

/** Runs the checks, and returns the first failure or null. Rules introduced after `stage` are not enforced. */
export async function runChecks(
  program: Program,
  stage: number,
  checks: readonly Check[],
): Promise<Failure | null> {
  for (const { cases, ...setting } of checks) {
    const failure = await new Scene(program, { ...setting, stage }).play(async (scene) => {
      for (const play of cases) await play(scene);
    });
    if (failure !== null) return failure;
  }
  return null;
}

export function stageOf(heading: Omit<Stage, 'check'>, checks: readonly Check[]): Stage {
  return { ...heading, check: (program) => runChecks(program, heading.number, checks) };
}
