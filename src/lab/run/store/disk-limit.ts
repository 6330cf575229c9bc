/** Definitions for a simulated size-limited disk, shared by the test process and limited-disk.ts. */

import { statSync } from 'node:fs';
import { join } from 'node:path';
import { filesIn } from './file-corruption.ts';

export interface DiskLimit {
  readonly directory: string;
  readonly sizeBytes: number;
  /** The space that another program uses. */
  readonly takenBytes: number;
}

/** The environment variable that passes the limit to a starting member, as JSON. */
export const limitVariable = 'RAFTWRIGHT_TEST_DISK';

export const blockBytes = 4096;

export const inBlocks = (bytes: number): number => blockBytes * Math.ceil(bytes / blockBytes);

export interface FileSize {
  readonly ino: number;
  readonly size: number;
}

/**
 * The space of all files below a directory. As on tmpfs, a file takes whole blocks, and a folder takes none.
 *
 * @param others more files on that disk, or sizes that files are about to have
 */
export function usedBytes(directory: string, others: readonly FileSize[] = []): number {
  const named = filesIn(directory).flatMap(
    (file) => statSync(join(directory, file), { throwIfNoEntry: false }) ?? [],
  );
  // Count hard links only once.
  const sizes = new Map<number, number>();
  for (const { ino, size } of [...named, ...others]) {
    sizes.set(ino, Math.max(sizes.get(ino) ?? 0, inBlocks(size)));
  }
  return [...sizes.values()].reduce((sum, size) => sum + size, 0);
}
