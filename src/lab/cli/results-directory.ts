import { accessSync, constants } from 'node:fs';
import { orUsageError } from '../../cli/exit-status.ts';
import { makeDirectories } from '../../persistence/make-directories.ts';

/**
 * Makes the directory of `--store`, before a run begins that could not leave anything in it.
 *
 * @throws UsageError when it cannot be made or written
 */
export function demandResultsDirectory(path: string): void {
  orUsageError('--store cannot be written', () => {
    makeDirectories(path);
    accessSync(path, constants.W_OK | constants.X_OK);
  });
}
