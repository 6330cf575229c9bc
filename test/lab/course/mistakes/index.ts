/** The mistakes that prove the grader. `shortRaftSource(replacements)` is the text of each. */

import { clients } from './clients.ts';
import { crashes } from './crashes.ts';
import { elections } from './elections.ts';
import { logs } from './logs.ts';
import type { ClassicMistake } from './mistake.ts';

export const mistakes: readonly ClassicMistake[] = [
  ...elections,
  ...logs,
  ...clients,
  ...crashes,
].sort((a, b) => a.stage - b.stage);
