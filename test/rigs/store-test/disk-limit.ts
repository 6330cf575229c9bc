/** Definitions for a simulated size-limited disk, shared by the test process and limited-disk.ts. */

import { statSync } from 'node:fs';
import { join } from 'node:path';
import { filesIn } from './corrupt-file.ts';

export interface DiskLimit {
  readonly directory: string;
  readonly sizeBytes: number;
  /** The disk space occupied by another (simulated) program, in bytes. */
  readonly takenBytes: number;
}

/** The environment variable that passes the limit to a starting member, as JSON. */
export const limitVariable = 'RAFTWRIGHT_TEST_DISK';

export const blockBytes = 4096;

export const roundUpToBlocks = (bytes: number): number =>
  blockBytes * Math.ceil(bytes / blockBytes);

export interface FileSize {
  readonly ino: number;
  readonly size: number;
}

/**
 * Returns the disk space used by all files under a directory. As on tmpfs, files use whole blocks, and directories use
 * none.
 *
 * @param others additional sizes to count: deleted files that are still open, and files that in-flight writes will
 * extend
 */
export function usedBytes(directory: string, others: readonly FileSize[] = []): number {
  const named = filesIn(directory).flatMap(
    (file) => statSync(join(directory, file), { throwIfNoEntry: false }) ?? [],
  );
  // Count hard links only once.
  const sizes = new Map<number, number>();
  for (const { ino, size } of [...named, ...others]) {
    sizes.set(ino, Math.max(sizes.get(ino) ?? 0, roundUpToBlocks(size)));
  }
  return [...sizes.values()].reduce((sum, size) => sum + size, 0);
}
