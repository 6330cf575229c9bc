import { closeSync, fstatSync, openSync, type Stats, statSync } from 'node:fs';

/**
 * A string that changes whenever a file is modified or replaced. Null if the file cannot be examined.
 *
 * It needs only cached metadata, so it does not wait for a hung block device.
 *
 * @param isLocal see `isOnLocalDisk`. Any other file is opened, because `stat` does not make NFS revalidate its cache
 */
export function fileVersion(path: string, isLocal: boolean): string | null {
  try {
    const { ino, size, ctimeMs } = isLocal ? statSync(path) : statOpened(path);
    return `${ino} ${size} ${ctimeMs}`;
  } catch {
    return null;
  }
}

function statOpened(path: string): Stats {
  const file = openSync(path, 'r');
  try {
    return fstatSync(file);
  } finally {
    closeSync(file);
  }
}
