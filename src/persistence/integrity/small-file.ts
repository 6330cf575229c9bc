/** Scrubs a small file by comparing it with the contents held in memory. */

import { writeAndClose } from '../disk/close-on-failure.ts';
import { type Disk, pathIn, type ReadOnlyDisk } from '../disk/disk.ts';
import { readRequiredFile } from '../refusal.ts';
import {
  changedText,
  corruptionOf,
  type FileCorruption,
  type ScrubStep,
} from './file-corruption.ts';

/**
 * Compares a file with its expected contents. Returns a description of the corruption, or null if they match.
 *
 * @throws the file system's error, unless it indicates corruption
 */
export async function compareFile(
  disk: ReadOnlyDisk,
  name: string,
  expected: Uint8Array,
): Promise<FileCorruption | null> {
  try {
    const found = await readRequiredFile(disk, name, 0, expected.length + 1);
    if (Buffer.compare(found, expected) === 0) return null;
    return { where: pathIn(disk, name), what: changedText };
  } catch (error) {
    const corruption = corruptionOf(error);
    if (corruption === null) throw error;
    return corruption;
  }
}

/** Rewrites a file if it differs from its expected contents. No other code may write the file concurrently. */
export async function scrubSmallFile(
  disk: Disk,
  name: string,
  expected: Uint8Array,
): Promise<ScrubStep> {
  const bytes = expected.length;
  const repaired = await compareFile(disk, name, expected);
  if (repaired === null) return { bytes };
  // Use `.repair.tmp`, which startup cleans up. A plain `store.json.tmp` would look like a partly created store.
  await replaceSmallFile(disk, name, expected, `${name}.repair.tmp`);
  return { bytes, repaired };
}

/** Replaces a file atomically: after a crash, it has either its old or its new contents. */
export async function replaceSmallFile(
  disk: Disk,
  name: string,
  contents: Uint8Array,
  temporaryName: string,
): Promise<void> {
  // Remove any leftover temporary file. Opening does not truncate it, so old bytes could remain after the new contents.
  if ((await disk.list()).includes(temporaryName)) await disk.remove(temporaryName);
  await writeAndClose(disk, temporaryName, contents);
  await disk.rename(temporaryName, name);
  await disk.syncNames();
}

/**
 * Verifies the directory lock during a scrub.
 *
 * @throws Error if this process no longer holds the lock
 */
export function scrubLock(disk: Disk): ScrubStep {
  const repaired = disk.checkLock?.() ?? null;
  return repaired === null ? { bytes: 0 } : { bytes: 0, repaired };
}
