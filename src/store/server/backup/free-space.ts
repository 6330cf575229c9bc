/** Keeps backups, restores and their temporary files from filling a disk, on which a member may have its log. */

import { type StatsFs, statfsSync } from 'node:fs';
import { statfs } from 'node:fs/promises';
import { sizeText } from '../../../common/size-text.ts';
import { blockBytesOf } from '../directory/block-size.ts';
import { DataFault } from '../directory/data-fault.ts';

/** A file cannot be written, because its disk has too little free space. */
class InsufficientSpace extends DataFault {
  override readonly name: string = 'InsufficientSpace';
  /** This code makes a member that restores at startup wait for space, as it does for any full disk. */
  readonly code = 'ENOSPC';
}

/** Returns how many bytes may still be written to a directory. Negative if free space is already below the reserve. */
export type AvailableSpace = (directory: string) => Promise<number>;

/** The reserve that must stay free: this fraction of the file system, capped at this many bytes. */
const reserve = { share: 0.05, bytes: 256 * 2 ** 20 } as const;

/** The free space is checked again after this many bytes, because other processes write too. */
export const spaceCheckIntervalBytes: number = 4 * 2 ** 20;

function availableBytesOf(directory: string, found: StatsFs): number {
  const { blocks, bavail } = found;
  // Some mounted object stores report no size.
  if (blocks === 0) return Number.POSITIVE_INFINITY;
  const bsize = blockBytesOf(directory, found);
  return bavail * bsize - Math.min(reserve.bytes, reserve.share * blocks * bsize);
}

export const availableOnDisk: AvailableSpace = async (directory) =>
  availableBytesOf(directory, await statfs(directory));

/** @throws InsufficientSpace */
export function checkFits(directory: string, bytes: number, spareBytes: number): void {
  if (bytes <= spareBytes) return;
  throw new InsufficientSpace(
    `the disk of ${directory} is too full: it needs at least ${sizeText(bytes - spareBytes)} more, because a reserve must stay free`,
  );
}

/** Blocks the event loop, so a serving member must not call it. @throws InsufficientSpace */
export function checkFreeSpace(directory: string, bytes: number): void {
  checkFits(directory, bytes, availableBytesOf(directory, statfsSync(directory)));
}
