/**
 * A `Disk` that skips fsync. Its writes survive a process kill, because the kernel has the data as soon as the write
 * call returns, but they may be lost in a host crash or power failure.
 */

import { constants } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { join } from 'node:path';
import type { Disk, DiskFile } from './disk.ts';
import { nodeDisk, writeAllSync } from './node-disk.ts';
import { privateFileMode } from './private-files.ts';

/**
 * Creates a disk that never fsyncs. Use it only for data that need not survive a host crash, such as test data,
 * and that no other host can reach: it does not check its lock again after acquiring it.
 */
export function unsyncedDisk(path: string): Disk {
  const flags = constants.O_RDWR | constants.O_CREAT;
  return {
    ...nodeDisk(path),
    neverSyncs: true,
    checkLock: () => null,
    open: async (name) => new UnsyncedFile(await open(join(path, name), flags, privateFileMode)),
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
