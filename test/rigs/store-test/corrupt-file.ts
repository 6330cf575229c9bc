/** Corrupts one file of a running member, and tracks whether the member still uses it. */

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
import type { Rng } from '../../../src/lab/model/rng.ts';
import { type CorruptionKind, corrupt } from '../file-corruption.ts';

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
  rng: Rng,
): CorruptedFile | null {
  const path = join(directory, file);
  using cleanup = new DisposableStack();
  try {
    // Use one descriptor throughout, because the member may replace the file at any time.
    const fd = cleanup.adopt(openSync(path, 'r+'), closeSync);
    const [bytes, stats] = [readFileSync(fd), fstatSync(fd)];
    const { kind, isInData, text } = corrupt(
      {
        path: file,
        bytes,
        // Overwrite a single byte in place, because the member may be writing to other parts of the file.
        flip(bit) {
          const flipped = bytes.readUInt8(bit >> 3) ^ (1 << (bit & 7));
          writeSync(fd, Uint8Array.of(flipped), 0, 1, bit >> 3);
        },
        truncate: (length) => ftruncateSync(fd, length),
        remove: () => rmSync(path),
      },
      rng,
      corruptionKind,
    );
    if (kind === 'remove') return { text, mustBeFound: false, isGone: () => existsSync(path) };
    return {
      text,
      mustBeFound: kind === 'flip' && isInData && !holdsNoData.test(file),
      // Search twice, because a concurrent rename can hide the file from one search.
      isGone: () => !isInUse(directory, file, stats) && !isInUse(directory, file, stats),
    };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw error;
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
