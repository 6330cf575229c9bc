/** Deletes the data of a member that holds nothing of value, so that it can bootstrap again. */

import { readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { stateFile } from '../../../identity/index.ts';
import { identityDraft, identityFile } from '../../../storage/identity.ts';
import { stateDirectory } from '../state/state-directory.ts';
import { membersFile } from './bootstrap.ts';

/** Other files, such as certificates, stay. */
export function discardStore(directory: string): void {
  const remove = (name: string): void =>
    rmSync(join(directory, name), { recursive: true, force: true });
  remove(stateFile);
  remove(membersFile);
  // After this rename, a start treats the directory as a log store whose creation was interrupted.
  renameSync(join(directory, identityFile), join(directory, identityDraft));
  remove(stateDirectory);
  for (const name of readdirSync(directory)) if (/^\d+\.(wal|snapshot)$/.test(name)) remove(name);
}
