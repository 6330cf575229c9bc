/** Prevents backups, restores and their temporary files from filling up a disk that may also hold a member's WAL. */

import { type StatsFs, statfsSync } from 'node:fs';
import { statfs } from 'node:fs/promises';
import { formatSize } from '../../../common/format-size.ts';
import { DataError } from '../directory/data-error.ts';

/** A file cannot be written, because its disk has too little free space. */
class InsufficientSpaceError extends DataError {
  override readonly name: string = 'InsufficientSpaceError';
  /** The same code as for a full disk, so that a member that restores a backup at startup waits for free space. */
  readonly code = 'ENOSPC';
}

/** Returns how many bytes may be written to a directory while leaving a safety margin free. May be negative. */
export type AvailableSpace = (directory: string) => Promise<number>;

/** The disk space that must stay free: a fraction of the file system's size, but at most `bytes`. */
const reserve = { fraction: 0.05, bytes: 256 * 2 ** 20 } as const;

/** The number of bytes written between two checks of the free space, which other processes may be using up too. */
export const spaceCheckIntervalBytes: number = 4 * 2 ** 20;

function availableBytesOf({ blocks, bavail, frsize }: StatsFs): number {
  // Assume unlimited space if the file system reports no size, as some mounted object stores do.
  if (blocks === 0) return Number.POSITIVE_INFINITY;
  return bavail * frsize - Math.min(reserve.bytes, reserve.fraction * blocks * frsize);
}

export const availableOnDisk: AvailableSpace = async (directory) =>
  availableBytesOf(await statfs(directory));

/** @throws InsufficientSpaceError if `bytes` exceeds `availableBytes` */
export function checkFits(directory: string, bytes: number, availableBytes: number): void {
  if (bytes <= availableBytes) return;
  throw new InsufficientSpaceError(
    `the disk of ${directory} is too full: it needs at least ${formatSize(bytes - availableBytes)} more, because a reserve must stay free`,
  );
}

/**
 * Checks that `bytes` more bytes fit on a directory's disk. The check blocks, so a running member must not use it.
 *
 * @throws InsufficientSpaceError
 */
export function checkFreeSpace(directory: string, bytes: number): void {
  checkFits(directory, bytes, availableBytesOf(statfsSync(directory)));
}
