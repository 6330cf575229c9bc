/** Corrupts one file of a simulated member, and tracks whether the member still needs the corrupted data. */

import { basename, extname, join } from 'node:path';
import type { SimulatedFile } from '../../../src/lab/model/disk/simulated-file.ts';
import type { Rng } from '../../../src/lab/model/rng.ts';
import { decodeManifest, manifestName } from '../../../src/store/lsm/manifest.ts';
import { tableName } from '../../../src/store/lsm/table-format.ts';
import { stateDirectory } from '../../../src/store/server/directory/state-directory.ts';
import { corrupt, pickFile } from '../file-corruption.ts';
import type { Volume } from './volume.ts';

export interface FileCorruption {
  /** Describes the corruption, for the run's trace. */
  readonly text: string;
  /**
   * Whether data that the member needs is known to be still corrupted. False if only unused bytes may have been hit.
   */
  readonly isCertain: () => boolean;
  /** Whether the file belongs to a snapshot that is being received. A scrub does not read such files. */
  readonly isReceived?: boolean;
  /** Whether the corrupted file is still at its path. A quarantine leaves some small files where they are. */
  readonly isInPlace?: () => boolean;
}

const contentsOf = (file: SimulatedFile): Uint8Array => file.read(0, file.durableLength);

/**
 * Corrupts a random file. The choice is by kind of file, regardless of size. Returns null if there are no files.
 *
 * @param skipsJsonFiles whether to skip the JSON files, which prove the member's cluster identity
 */
export function corruptFile(
  volume: Volume,
  rng: Rng,
  skipsJsonFiles: boolean,
): FileCorruption | null {
  const paths = [volume.dataDir, join(volume.dataDir, stateDirectory)]
    .flatMap((folder) => volume.namesIn(folder).map((name) => join(folder, name)))
    .filter(
      (path) => volume.file(path)?.durableLength && !(skipsJsonFiles && path.includes('.json')),
    );
  const path = pickFile(paths, rng);
  const file = path === undefined ? undefined : volume.file(path);
  if (path === undefined || file === undefined) return null;
  const bytes = contentsOf(file);
  const { kind, offset, isInData, text } = corrupt(
    {
      path,
      bytes,
      flip: (bit) => file.flip(bit),
      truncate: (length) => file.truncate(length),
      remove: () => volume.remove(path),
    },
    rng,
  );
  const isReceived = extname(path) === '.part';
  if (kind === 'remove') return { text, isCertain: () => false, isReceived };
  const isInPlace = (): boolean => volume.file(path) === file;
  const [corruptedByte] = file.read(offset, 1);
  // If the file has unsynced writes, they may overwrite the flipped bit, so the corruption may never be detected.
  const wasNeeded =
    kind === 'flip' &&
    corruptedByte !== bytes[offset] &&
    isInData &&
    file.length === file.durableLength &&
    isNeeded(volume, path);
  const isUnchanged = (): boolean => isInPlace() && file.read(offset, 1)[0] === corruptedByte;
  return {
    text,
    isCertain: () => wasNeeded && isUnchanged() && isNeeded(volume, path),
    isReceived,
    isInPlace,
  };
}

function isNeeded(volume: Volume, path: string): boolean {
  if (['.wal', '.snapshot'].includes(extname(path))) return true;
  const manifest = volume.file(join(volume.dataDir, stateDirectory, manifestName));
  try {
    const tables = manifest ? decodeManifest(contentsOf(manifest)).levels.flat() : [];
    return tables.some(({ number }) => tableName(number) === basename(path));
  } catch {
    return false;
  }
}
