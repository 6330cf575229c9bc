import { closeSync, fstatSync, openSync } from 'node:fs';

/**
 * A string that changes whenever a file is modified or replaced. Null if the file cannot be opened.
 *
 * It needs only cached metadata, so it does not wait for a hung block device. Unlike `stat`, opening the file makes NFS
 * revalidate its cache.
 */
export function fileVersion(path: string): string | null {
  try {
    const file = openSync(path, 'r');
    try {
      const { ino, size, ctimeMs } = fstatSync(file);
      return `${ino} ${size} ${ctimeMs}`;
    } finally {
      closeSync(file);
    }
  } catch {
    return null;
  }
}
