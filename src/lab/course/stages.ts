/** All stages of the course, in order. */

import { wholeCluster } from './cluster/stage.ts';
import { inputAndOutput } from './input-and-output.ts';
import type { Stage } from './stage.ts';

export const stages: readonly Stage[] = [inputAndOutput, wholeCluster()];
