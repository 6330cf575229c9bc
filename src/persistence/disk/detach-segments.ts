/**
 * Protects a log from its previous owner, which only seems dead if it runs on another host. That process may have a
 * write in flight, or be paused just before one, so no check of its own can stop the write. The new owner therefore
 * replaces the segments that the previous one may have open by copies. A late write then goes to an unlinked file.
 */

import { constants } from 'node:fs';
import { copyFile, open, readdir, stat, unlink } from 'node:fs/promises';
import { join } from 'node:path';
import { segmentName, segmentNumbers } from '../log/segment-file.ts';
import { rename } from './windows-files.ts';

/** A log keeps its current segment and the preallocated one open. No other file is written in place. */
const openSegments = 2;

/** Replaces a directory's last segments by copies. The caller holds the lock, and syncs the directory afterwards. */
export async function detachSegments(directory: string): Promise<void> {
  for (const number of segmentNumbers(await readdir(directory)).slice(-openSegments)) {
    const path = join(directory, segmentName(number));
    // Opening the store removes a leftover file with this suffix.
    const copyPath = `${path}.repair.tmp`;
    try {
      await copyDurably(path, copyPath);
      await rename(copyPath, path);
    } catch {
      // A node must start on a full disk too. It then relies on the previous owner's check before each write.
      await unlink(copyPath).catch(() => {});
    }
  }
}

async function copyDurably(from: string, to: string): Promise<void> {
  await copyFile(from, to, constants.COPYFILE_FICLONE);
  const copy = await open(to, 'r+');
  try {
    // Keep the owner if root runs a tool on another user's directory.
    const { uid, gid } = await stat(from);
    if ((await copy.stat()).uid !== uid) await copy.chown(uid, gid);
    await copy.sync();
  } finally {
    await copy.close();
  }
}
