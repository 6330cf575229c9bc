/** Scrubs a small file by comparing it with the contents held in memory. */

import { writeAndClose } from './closing.ts';
import { type Disk, type DiskReading, pathIn } from './disk.ts';
import { changedText, damageOf, type FileDamage, type ScrubStep } from './file-damage.ts';
import { readRequiredFile } from './refusal.ts';

/**
 * How a file differs from what was written, or null.
 *
 * @throws the file system's error, unless it indicates corruption
 */
export async function differenceOf(
  disk: DiskReading,
  name: string,
  written: Uint8Array,
): Promise<FileDamage | null> {
  try {
    const found = await readRequiredFile(disk, name, 0, written.length + 1);
    if (Buffer.compare(found, written) === 0) return null;
    return { where: pathIn(disk, name), what: changedText };
  } catch (error) {
    const damage = damageOf(error);
    if (damage === null) throw error;
    return damage;
  }
}

/** Writes a file of the log store's directory again if it differs. Nothing else may write it meanwhile. */
export async function scrubSmallFile(
  disk: Disk,
  name: string,
  written: Uint8Array,
): Promise<ScrubStep> {
  const bytes = written.length;
  const repaired = await differenceOf(disk, name, written);
  if (repaired === null) return { bytes };
  // Startup removes temporary files of this name. It would mistake `store.json.tmp` for an unfinished store.
  await replaceSmallFile(disk, name, written, `${name}.repair.tmp`);
  return { bytes, repaired };
}

/** Replaces a file atomically: after a crash, it has either its old or its new contents. */
export async function replaceSmallFile(
  disk: Disk,
  name: string,
  contents: Uint8Array,
  temporaryName: string,
): Promise<void> {
  // Opening does not truncate, so a longer leftover file would keep its trailing bytes.
  if ((await disk.list()).includes(temporaryName)) await disk.remove(temporaryName);
  await writeAndClose(disk, temporaryName, contents);
  await disk.rename(temporaryName, name);
  await disk.syncNames();
}

/** @throws Error when the directory does not belong to this process any more. Its files may then change at any time */
export function scrubLock(disk: Disk): ScrubStep {
  const repaired = disk.checkLock?.() ?? null;
  return repaired === null ? { bytes: 0 } : { bytes: 0, repaired };
}
