/** The marker file of a directory whose restore is unfinished. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { identityFile } from '../../../persistence/identity.ts';
import { DataError } from './data-error.ts';
import { isEtcdDirectory } from './etcd-files.ts';

/** The marker is named like a snapshot, so that the log store of every version also rejects the directory. */
export const interruptedMarker = 'restore-was-interrupted.snapshot';

/** @throws DataError when a restore has begun in this directory, and is not complete */
export function checkNotInterrupted(path: string): void {
  if (!existsSync(join(path, interruptedMarker)) || existsSync(join(path, identityFile))) return;
  const remedy = isEtcdDirectory(path)
    ? "repeat the migration of etcd's data"
    : 'empty the directory, and restore again. Check first that you still have the backup, outside this directory';
  throw new DataError(
    `${path} contains an incomplete restore. If the restore is no longer running, ${remedy}`,
  );
}
