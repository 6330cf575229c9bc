/** The names of segments, and their preparation: segments are filled with zeros before use. */

import { closingOnFailure } from './closing.ts';
import { bytesPerSync, type Disk, type DiskFile, isDiskFull } from './disk.ts';

const suffix = '.wal';

export function segmentName(number: number): string {
  return `${String(number).padStart(10, '0')}${suffix}`;
}

/** The numbers of the segments among these file names, in order. */
export function segmentNumbers(names: readonly string[]): number[] {
  return names
    .filter((name) => /^[0-9]{10}\.wal$/.test(name))
    .map((name) => Number(name.slice(0, -suffix.length)))
    .sort((a, b) => a - b);
}

/**
 * The write size for preallocation. Since Linux 6.16, ext4 caches a large write as one folio, and each later write and
 * fsync there iterates over all its blocks. With smaller writes, preallocation would take too many turns of a busy
 * event loop.
 */
const zeros = Buffer.alloc(256 * 1024);

/**
 * Fills a part of a file with zeros and makes them durable. Later writes need no new blocks, which
 * makes each sync cheaper. And bytes that a write has not reached can be recognised.
 */
export async function fillWithZeros(file: DiskFile, from: number, to: number): Promise<void> {
  for (let at = from; at < to; at += zeros.length) {
    await file.write(zeros.subarray(0, Math.min(zeros.length, to - at)), at);
    const end = at + zeros.length;
    if (end < to && (end - from) % bytesPerSync === 0) await file.sync();
  }
  await file.sync();
}

/**
 * Like `fillWithZeros`, but accepts a full disk. A later write will report that. A sync may have failed, so the caller
 * must write all data again that was not durable before.
 *
 * @returns the minimum length of the file
 */
export async function fillIfPossible(file: DiskFile, from: number, to: number): Promise<number> {
  try {
    await fillWithZeros(file, from, to);
    return to;
  } catch (error) {
    if (!isDiskFull(error)) throw error;
    await file.sync();
    return from;
  }
}

export interface BlankSegment {
  readonly file: DiskFile;
  /** The minimum length of the file. */
  readonly fileBytes: number;
}

/** Creates a blank segment of this size, or as large as the disk allows. */
export async function prepareSegment(
  disk: Disk,
  number: number,
  bytes: number,
): Promise<BlankSegment> {
  const file = await disk.open(segmentName(number));
  return await closingOnFailure([file], async () => {
    const fileBytes = await fillIfPossible(file, 0, bytes);
    await disk.syncNames();
    return { file, fileBytes };
  });
}
