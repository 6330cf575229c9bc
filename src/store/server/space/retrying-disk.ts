/** Wraps a disk to retry operations that fail for lack of space, after deleting a ballast file or waiting for space. */

import { awaitCallback } from '../../../common/await-callback.ts';
import { isDiskFull } from '../../../persistence/disk/disk.ts';
import type { Disk, DiskFile } from '../../../persistence/index.ts';
import type { Volume } from './volume.ts';

export function retryingDisk(disk: Disk, volume: Volume): Disk {
  const { link } = disk;
  const overrides: Partial<Disk> = {
    acquire: () => withRetry(volume, () => disk.acquire()),
    open: async (name) => retryingFile(await withRetry(volume, () => disk.open(name)), volume),
    rename: (from, to) => withRetry(volume, () => disk.rename(from, to)),
    // On Btrfs and ZFS, even deleting a file can fail for lack of space.
    remove: (name) => withRetry(volume, () => disk.remove(name)),
    syncNames: () => disk.syncNames().catch((error) => failSync(error, volume)),
    ...(link && { link: (from, to) => withRetry(volume, () => link.call(disk, from, to)) }),
  };
  return new Proxy(disk, {
    get(target, name) {
      const member: unknown = Reflect.get(overrides, name) ?? Reflect.get(target, name);
      return typeof member === 'function' ? member.bind(target) : member;
    },
  });
}

const withRetry = <Result>(volume: Volume, call: () => Promise<Result>): Promise<Result> =>
  call().catch((error) => retryAfter(error, volume, call));

async function retryAfter<Result>(
  first: unknown,
  volume: Volume,
  call: () => Promise<Result>,
): Promise<Result> {
  for (let error = first; ;) {
    if (/sync/.test((error as NodeJS.ErrnoException).syscall ?? '')) await failSync(error, volume);
    if (!isDiskFull(error) || !(await volume.freeOrAwaitSpace())) throw error;
    try {
      return await call();
    } catch (next) {
      error = next;
    }
  }
}

/** A failed fsync may have dropped data, so it is never retried. The member restarts and reopens its files instead. */
async function failSync(error: unknown, volume: Volume): Promise<never> {
  if (isDiskFull(error)) await volume.recordDiskFull();
  throw error;
}

function retryingFile(file: DiskFile, volume: Volume): DiskFile {
  /** The highest offset that a call of `write` has reached. */
  let allocatedBytes = 0;
  const persistOnce = (data: Uint8Array, position: number): Promise<void> =>
    awaitCallback((end) => file.persist(data, position, end));
  return {
    persist(data, position, done) {
      // The log writes into preallocated blocks, but the first batch of a segment may be larger than the segment.
      if (position === 0 && data.length > allocatedBytes) {
        const write = (): Promise<void> => withRetry(volume, () => persistOnce(data, position));
        volume.grow(data.length - allocatedBytes, write).then(() => done(null), done);
        volume.recordWritten(allocatedBytes);
        return;
      }
      file.persist(data, position, (failure) => {
        volume.recordWritten(data.length);
        if (failure === null) return done(null);
        const again = (): Promise<void> => persistOnce(data, position);
        retryAfter(failure, volume, again).then(() => done(null), done);
      });
    },
    write(data, position) {
      allocatedBytes = Math.max(allocatedBytes, position + data.length);
      return volume.grow(data.length, () => withRetry(volume, () => file.write(data, position)));
    },
    sync: () => file.sync().catch((error) => failSync(error, volume)),
    close: () => file.close(),
  };
}
