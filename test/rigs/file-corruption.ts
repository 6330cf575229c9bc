/** Chooses a file and corrupts it, on the simulated disks of the store simulator and on the real ones of the store test. */

import type { Rng } from '../../src/lab/model/rng.ts';

export const corruptionKinds = ['flip', 'cut', 'remove'] as const;
export type CorruptionKind = (typeof corruptionKinds)[number];

export interface CorruptibleFile {
  readonly path: string;
  readonly bytes: Uint8Array;
  flip(bit: number): void;
  truncate(length: number): void;
  remove(): void;
}

export interface Corruption {
  readonly kind: CorruptionKind;
  /** The byte that was changed, or at which the file was truncated. */
  readonly offset: number;
  /** Whether `offset` is before the zeros with which a preallocated file ends. */
  readonly isInData: boolean;
  /** Describes the corruption, and names the file. */
  readonly text: string;
}

/** Classifies a file by its path without numbers. All quarantined files count as one kind. */
export const kindOf = (path: string): string =>
  path.replace(/^damaged\/.*/, 'damaged/').replace(/\d+/g, 'N');

/**
 * Picks a kind of file first, because otherwise the many SSTables would get most picks. Numbered files are picked twice
 * as often, because they need a full repair, whereas the small files are rewritten from memory.
 */
export function pickFile(paths: readonly string[], rng: Rng): string | undefined {
  const kinds = [...new Set(paths.map(kindOf))];
  const kind = rng.pick([...kinds, ...kinds.filter((each) => /(^|\/)N\./.test(each))]);
  return rng.pick(paths.filter((path) => kindOf(path) === kind));
}

/** Flips a bit of a file, truncates the file, or removes it. An empty file is always removed. */
export function corrupt(file: CorruptibleFile, rng: Rng, chosenKind?: CorruptionKind): Corruption {
  const { path, bytes } = file;
  const usedBytes = bytes.findLastIndex((byte) => byte !== 0) + 1;
  const offset = rng.below(usedBytes > 0 && rng.chance(0.9) ? usedBytes : bytes.length);
  const kind =
    bytes.length === 0 ? 'remove' : (chosenKind ?? rng.pick(['flip', ...corruptionKinds]));
  const where = { kind, offset, isInData: offset < usedBytes };
  switch (kind) {
    case 'remove':
      file.remove();
      return { ...where, text: `${path} is removed` };
    case 'cut':
      file.truncate(offset);
      return { ...where, text: `${path} is truncated at byte ${offset} of ${usedBytes}` };
    case 'flip':
      file.flip(8 * offset + rng.below(8));
      return { ...where, text: `${path} has a bit flipped in byte ${offset} of ${usedBytes}` };
  }
}
