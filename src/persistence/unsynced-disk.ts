/**
 * A directory whose writes survive the process, but not the machine. The kernel has the data as soon as the call
 * returns, so a killed process loses nothing, and no sync is needed.
 */

import { constants } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { join } from 'node:path';
import type { Disk, DiskFile } from './disk.ts';
import { nodeDisk, writeAllSync } from './node-disk.ts';

/**
 * A disk that never syncs. Use it only for data that nothing reads after a crash of the machine, such as that of a test
 * run.
 */
export function unsyncedDisk(path: string): Disk {
  const flags = constants.O_RDWR | constants.O_CREAT;
  return {
    ...nodeDisk(path),
    neverSyncs: true,
    open: async (name) => new UnsyncedFile(await open(join(path, name), flags)),
    syncNames: async () => {},
  };
}

class UnsyncedFile implements DiskFile {
  readonly #file: FileHandle;

  constructor(file: FileHandle) {
    this.#file = file;
  }

  persist(data: Uint8Array, position: number, done: (failure: Error | null) => void): void {
    try {
      writeAllSync(this.#file.fd, data, position);
    } catch (error) {
      return done(error as Error);
    }
    done(null);
  }

  async write(data: Uint8Array, position: number): Promise<void> {
    writeAllSync(this.#file.fd, data, position);
  }

  async sync(): Promise<void> {}

  close(): Promise<void> {
    return this.#file.close();
  }
}
