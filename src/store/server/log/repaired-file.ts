/** Reports the corruption of a file that is either dispensable or can be rewritten from memory. */

import {
  corruptionText,
  type FileCorruption,
} from '../../../persistence/integrity/file-corruption.ts';
import type { Log } from './logger.ts';
import type { Problem, Problems } from './problems.ts';

const repairedFile = (corruption: FileCorruption): Problem => ({
  what: 'a damaged file is written again, and nothing is lost',
  cause: corruptionText(corruption),
  remedy: 'check the disk ("dmesg"), and keep other programs out of the data directory',
});

const keyOf = ({ where }: FileCorruption): string => `repaired:${where}`;

export function reportRepairedFile(
  problems: Pick<Problems, 'note'>,
  corruption: FileCorruption,
): void {
  problems.note(keyOf(corruption), repairedFile(corruption));
}

/** Logs a repair during startup, before `Problems` exists. */
export function logRepairedFile(log: Log, corruption: FileCorruption): void {
  const { what, cause, remedy } = repairedFile(corruption);
  log('warn', what, { cause, remedy, 'problem-key': keyOf(corruption) });
}
