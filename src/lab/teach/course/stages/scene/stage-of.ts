/** Builds a stage from checks, each of which runs in a new process. */

import type { Program } from '../../program.ts';
import type { Failure, Stage } from '../../stage.ts';
import { Scene, type Setting } from './scene.ts';

export type Case = (scene: Scene) => Promise<void>;

export interface Check extends Omit<Setting, 'stage'> {
  /** The cases, which follow each other in one process. Each begins with `scene.situation`. */
  readonly cases: readonly Case[];
}

/** Returns the first failure, or null. The rules of stages after `stage` are not enforced. */
export async function playChecks(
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
  return { ...heading, check: (program) => playChecks(program, heading.number, checks) };
}
