/** Small files of text, which are read and written whole. */

import { readFileSync } from 'node:fs';
import { rename, writeFile } from 'node:fs/promises';
import { createDirectory } from '../../../storage/node-disk.ts';
import { replaceFile } from './files.ts';

export interface TextFiles {
  /** Null if there is no such file. */
  read(path: string): string | null;
  /** Replaces a file in one step, and durably. */
  replace(path: string, text: string): void;
  /** Like `replace`, but without a sync. A crash may leave the file damaged. */
  replaceSoon(path: string, text: string): Promise<void>;
  createDirectory(path: string): Promise<void>;
}

export const realFiles: TextFiles = {
  read(path) {
    try {
      return readFileSync(path, 'utf8');
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === 'ENOENT') return null;
      throw error;
    }
  },
  replace: replaceFile,
  async replaceSoon(path, text) {
    await writeFile(`${path}.tmp`, text);
    await rename(`${path}.tmp`, path);
  },
  createDirectory,
};
