/** Corrupts a single file, for the `corrupt` fault. */

import {
  closeSync,
  existsSync,
  fstatSync,
  ftruncateSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  type Stats,
  statSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import { nextInteger, type Random } from '../../../src/raft/index.ts';

export const corruptionKinds = ['bit', 'cut', 'missing'] as const;
export type CorruptionKind = (typeof corruptionKinds)[number];

/** The paths of all files below a directory, relative to it. Some may be deleted by the time this returns. */
export function filesIn(directory: string): string[] {
  try {
    return readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
      if (entry.isFile()) return [entry.name];
      if (!entry.isDirectory()) return [];
      return filesIn(join(directory, entry.name)).map((file) => join(entry.name, file));
    });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}

/** Classifies a file by its name without numbers. All quarantined files count as one kind. */
export const kindOf = (file: string): string =>
  file.replace(/^damaged\/.*/, 'damaged/').replace(/\d+/g, 'N');

/** Picks a file to corrupt. Chooses the file type first, because otherwise the many SSTables would get most picks. */
export function pickFile(files: readonly string[], random: Random): string | undefined {
  const kinds = [...new Set(files.map(kindOf))];
  if (kinds.length === 0) return undefined;
  const kind = kinds[nextInteger(random, 0, kinds.length)];
  const some = files.filter((file) => kindOf(file) === kind);
  return some[nextInteger(random, 0, some.length)];
}

export interface CorruptedFile {
  /** Describes the corruption, and names the file. */
  readonly text: string;
  /** Whether the member must detect the corruption. True for a flipped bit in a file that holds data. */
  readonly mustBeFound: boolean;
  /** Whether the member has replaced, removed or quarantined the corrupted file, or recreated a deleted one. */
  readonly isGone: () => boolean;
}

/** Matches the files whose contents may never be used. */
const holdsNoData = /\block$|^(damaged|reserve)\/|\.(tmp|part)$/;

/** Corrupts a file. Returns null if the member has just removed it. */
export function corruptFile(
  directory: string,
  file: string,
  corruptionKind: CorruptionKind,
  random: Random,
): CorruptedFile | null {
  const path = join(directory, file);
  let fd: number | null = null;
  try {
    // Use one descriptor throughout, because the member may replace the file at any time.
    fd = openSync(path, 'r+');
    const bytes = readFileSync(fd);
    if (corruptionKind === 'missing' || bytes.length === 0) {
      rmSync(path);
      return { text: `${file} is deleted`, mustBeFound: false, isGone: () => existsSync(path) };
    }
    const stats = fstatSync(fd);
    // Search twice, because a concurrent rename can hide the file from one search.
    const isGone = (): boolean =>
      !isInUse(directory, file, stats) && !isInUse(directory, file, stats);
    // Skip trailing zeros, because most of a log segment is preallocated and unused.
    const usedBytes = bytes.findLastIndex((byte) => byte !== 0) + 1;
    const offset = nextInteger(random, 0, usedBytes || bytes.length);
    const subject = usedBytes > 0 ? file : `${file}, which has only zeros,`;
    if (corruptionKind === 'cut') {
      ftruncateSync(fd, offset);
      const text = `${subject} is truncated from ${bytes.length} to ${offset} bytes`;
      return { text, mustBeFound: false, isGone };
    }
    // Overwrite a single byte in place, because the member may be writing to other parts of the file.
    const flipped = bytes.readUInt8(offset) ^ (1 << nextInteger(random, 0, 8));
    writeSync(fd, Uint8Array.of(flipped), 0, 1, offset);
    const mustBeFound = usedBytes > 0 && !holdsNoData.test(file);
    return { text: `${subject} has a flipped bit at byte ${offset}`, mustBeFound, isGone };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw error;
  } finally {
    if (fd !== null) closeSync(fd);
  }
}

/**
 * Whether a file is still in the directory, and not in quarantine. It may have another name, because a member renames
 * temporary files and hard-links SSTables. The creation time distinguishes it from a new file that reuses its inode.
 */
function isInUse(directory: string, file: string, { ino, birthtimeMs }: Stats): boolean {
  return filesIn(directory).some((name) => {
    if (name.startsWith('damaged/')) return false;
    const stats = statSync(join(directory, name), { throwIfNoEntry: false });
    return stats?.ino === ino && (name === file || stats.birthtimeMs === birthtimeMs);
  });
}
