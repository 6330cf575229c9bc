/** Detects that a file was removed or replaced, by checking for known bytes at a known offset. */

import { closeSync, openSync, readSync } from 'node:fs';

/** The error codes which mean that a file no longer exists. ESTALE is excluded, because it may be transient. */
const goneCodes = ['ENOENT', 'ENOTDIR'];

/**
 * Whether the file with this name contains these bytes at this position. It opens the file each
 * time, to notice that it was removed or replaced, and to make NFS revalidate its cache. If this cannot
 * be checked, for example because too many files are open, it returns true.
 */
export function hasBytesAt(path: string, position: number, expected: Uint8Array): boolean {
  try {
    const file = openSync(path, 'r');
    try {
      return matchesAt(file, position, expected);
    } finally {
      closeSync(file);
    }
  } catch (error) {
    return !goneCodes.includes((error as NodeJS.ErrnoException).code ?? '');
  }
}

/** A reusable buffer, because the check runs after every write. */
const readBuffer = new Uint8Array(256);

function matchesAt(file: number, position: number, expected: Uint8Array): boolean {
  for (let done = 0; done < expected.length;) {
    const maxBytes = Math.min(readBuffer.length, expected.length - done);
    const count = readSync(file, readBuffer, 0, maxBytes, position + done);
    if (count === 0) return false;
    for (let at = 0; at < count; at++) if (readBuffer[at] !== expected[done++]) return false;
  }
  return true;
}
