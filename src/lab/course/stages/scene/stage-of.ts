/** Makes a stage of checks, each of which gets a new process. */

import type { Stage } from '../../stage.ts';
import { Scene, type Setting } from './scene.ts';

export interface Check extends Omit<Setting, 'stage'> {
  /** The cases, which follow each other in one process. Each begins with `scene.situation`. */
  readonly cases: readonly ((scene: Scene) => Promise<void>)[];
}

export function stageOf(heading: Omit<Stage, 'check'>, checks: readonly Check[]): Stage {
  return {
    ...heading,
    async check(program) {
      for (const { cases, ...setting } of checks) {
        const failure = await new Scene(program, { ...setting, stage: heading.number }).play(
          async (scene) => {
            for (const play of cases) await play(scene);
          },
        );
        if (failure !== null) return failure;
      }
      return null;
    },
  };
}
