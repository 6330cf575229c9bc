/** The file system and clock operations used to quarantine corrupt files. The simulator substitutes its own. */

import { mkdir, readdir, rm } from 'node:fs/promises';
import { timeOfDayMs } from '../../common/time-of-day.ts';
import type { Disk } from '../../persistence/disk/disk.ts';
import { nodeDisk } from '../../persistence/disk/node-disk.ts';
import { privateDirectoryMode } from '../../persistence/disk/private-files.ts';
import { rename } from '../../persistence/disk/windows-files.ts';

export interface Folders {
  /** Lists a folder. Empty if it does not exist. */
  namesIn(folder: string): Promise<string[]>;
  /** Creates a folder and its parents, unless they exist. */
  create(folder: string): Promise<unknown>;
  /** Moves a file or a folder atomically. */
  rename(from: string, to: string): Promise<void>;
  /** Removes a file or a directory tree. Does nothing if the path does not exist. */
  remove(path: string): Promise<void>;
  /** Returns a `Disk` for reading and writing the files in a folder. */
  disk(folder: string): Disk;
  timeOfDayMs(): number;
}

export const realFolders: Folders = {
  namesIn: (folder) =>
    readdir(folder).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return [];
      throw error;
    }),
  create: (folder) => mkdir(folder, { recursive: true, mode: privateDirectoryMode }),
  rename,
  remove: (path) => rm(path, { recursive: true, force: true }),
  disk: (folder) => nodeDisk(folder),
  timeOfDayMs,
};
