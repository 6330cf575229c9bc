/** The permissions of data files. They hold users' data and password hashes, so only their owner may read them. */

import fs from 'node:fs';
import { isWindows } from '../../common/is-windows.ts';

export const privateFileMode = 0o600;
export const privateDirectoryMode = 0o700;

/**
 * Makes a file private if all users have access to it, as after a copy. Access that was granted only to a group stays.
 * Never rejects: the file may be missing, belong to another user, or be on a file system without permissions.
 */
export async function makePrivate(path: string): Promise<void> {
  if (isWindows()) return;
  try {
    const stats = await fs.promises.stat(path);
    if (stats.isFile() && (stats.mode & 0o007) !== 0)
      await fs.promises.chmod(path, stats.mode & 0o700);
  } catch {
    // The caller's own access to the file reports any error that matters.
  }
}
