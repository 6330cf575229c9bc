/** Checks whether a file is still the one that was written. */

import { closeSync, openSync, readSync } from 'node:fs';

/** The error codes of a file system for a file that no longer exists. (ESTALE: NFS) */
const goneCodes = ['ENOENT', 'ENOTDIR', 'ESTALE'];

/**
 * Whether the file with this name contains these bytes at this position. It opens the file each
 * time, to notice that it was removed or replaced, and to make NFS ask its server. If this cannot
 * be checked, for example because too many files are open, the answer is yes.
 */
export function hasBytesAt(path: string, position: number, expected: Uint8Array): boolean {
  try {
    const file = openSync(path, 'r');
    try {
      return readAt(file, position, expected.length).equals(expected);
    } finally {
      closeSync(file);
    }
  } catch (error) {
    return !goneCodes.includes((error as NodeJS.ErrnoException).code ?? '');
  }
}

/** Reads `length` bytes, or fewer at the end of the file. */
function readAt(file: number, position: number, length: number): Buffer {
  const bytes = Buffer.allocUnsafe(length);
  let done = 0;
  while (done < length) {
    const count = readSync(file, bytes, done, length - done, position + done);
    if (count === 0) break;
    done += count;
  }
  return bytes.subarray(0, done);
}
