/** All stages of the course, in order. */

import { inputAndOutput } from './input-and-output.ts';
import type { Stage } from './stage.ts';

export const stages: readonly Stage[] = [inputAndOutput];
