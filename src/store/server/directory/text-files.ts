/** Small text files that are read and written in one piece. */

import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { checkLockOn } from '../../../persistence/disk/directory-lock.ts';
import { createDirectory } from '../../../persistence/disk/node-disk.ts';
import { privateFileMode } from '../../../persistence/disk/private-files.ts';
import { rename } from '../../../persistence/disk/windows-files.ts';
import { StoreRefusal } from '../../../persistence/index.ts';
import { classifyReadError } from '../../../persistence/integrity/file-corruption.ts';
import { replaceFile } from './files.ts';

export interface TextFiles {
  /**
   * Returns the file's contents, or null if it does not exist.
   *
   * @throws see `classifyReadError`
   */
  read(path: string): string | null;
  /** Replaces a file atomically and durably. */
  replace(path: string, text: string): void;
  /** Like `replace`, but without a sync. A crash may leave the file corrupt. */
  replaceUnsynced(path: string, text: string): Promise<void>;
  createDirectory(path: string): Promise<void>;
}

export const corruptFile = (path: string, what: string): StoreRefusal =>
  new StoreRefusal('damaged', path, what, dirname(path));

function read(path: string): string | null {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw classifyReadError(path, error, (_, what) => corruptFile(path, what));
  }
}

export const realFiles: TextFiles = {
  read,
  replace: replaceFile,
  async replaceUnsynced(path, text) {
    checkLockOn(dirname(path));
    await writeFile(`${path}.tmp`, text, { mode: privateFileMode });
    await rename(`${path}.tmp`, path);
  },
  createDirectory,
};
