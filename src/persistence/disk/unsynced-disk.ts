/**
 * A `Disk` that skips fsync. Its writes survive a process kill, because the kernel has the data as soon as the write
 * call returns, but they may be lost in a host crash or power failure.
 */

import { constants } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { checkLockOn } from './directory-lock.ts';
import type { Disk, DiskFile } from './disk.ts';
import { nodeDisk, writeAllSync } from './node-disk.ts';
import { privateFileMode } from './private-files.ts';

/**
 * Creates a disk that never fsyncs. Use it only for data that need not survive a host crash, such as test data.
 */
export function unsyncedDisk(path: string): Disk {
  const flags = constants.O_RDWR | constants.O_CREAT;
  const directory = resolve(path);
  return {
    ...nodeDisk(path),
    neverSyncs: true,
    async open(name) {
      checkLockOn(directory);
      return new UnsyncedFile(await open(join(directory, name), flags, privateFileMode), directory);
    },
    syncNames: async () => {},
  };
}

class UnsyncedFile implements DiskFile {
  readonly #file: FileHandle;
  readonly #directory: string;

  constructor(file: FileHandle, directory: string) {
    this.#file = file;
    this.#directory = directory;
  }

  persist(data: Uint8Array, position: number, done: (failure: Error | null) => void): void {
    try {
      this.#write(data, position);
      // A process that took the directory during the write may not have read it.
      checkLockOn(this.#directory);
    } catch (error) {
      return done(error as Error);
    }
    done(null);
  }

  async write(data: Uint8Array, position: number): Promise<void> {
    this.#write(data, position);
  }

  #write(data: Uint8Array, position: number): void {
    checkLockOn(this.#directory);
    writeAllSync(this.#file.fd, data, position);
  }

  async sync(): Promise<void> {}

  close(): Promise<void> {
    return this.#file.close();
  }
}
