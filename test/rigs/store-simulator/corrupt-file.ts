/** Corrupts one file of a member: flips a bit, truncates the file, or removes it. */

import { basename, extname, join } from 'node:path';
import type { SimulatedFile } from '../../../src/lab/model/disk/simulated-file.ts';
import { decodeManifest, manifestName } from '../../../src/store/lsm/manifest.ts';
import { tableName } from '../../../src/store/lsm/table-format.ts';
import { stateDirectory } from '../../../src/store/server/directory/state-directory.ts';
import type { Rng } from './rng.ts';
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

/** Returns a file's name without its leading number, so that, for example, all WAL segments have the kind `.wal`. */
const kindOf = (path: string): string => basename(path).replace(/^\d+/, '');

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
  const kinds = new Set(paths.map(kindOf));
  // Choose data files twice as often, because they need a full repair, whereas small files are rewritten from memory.
  const kind = rng.pick([...kinds, ...[...kinds].filter((each) => each.startsWith('.'))]);
  const path = rng.pick(paths.filter((each) => kindOf(each) === kind));
  const file = path === undefined ? undefined : volume.file(path);
  if (file === undefined) return null;
  // Find the end of the data, because a preallocated WAL segment ends with unused zeros.
  const usedBytes = contentsOf(file).findLastIndex((byte) => byte !== 0) + 1;
  const at = rng.below(usedBytes > 0 && rng.chance(0.9) ? usedBytes : file.durableLength);
  const corruptionKind = rng.pick(['flip', 'flip', 'cut', 'remove']);
  const isReceived = extname(path) === '.part';
  if (corruptionKind === 'remove') {
    volume.remove(path);
    return { text: `${path} is removed`, isCertain: () => false, isReceived };
  }
  const isInPlace = (): boolean => volume.file(path) === file;
  if (corruptionKind === 'cut') {
    file.truncate(at);
    return {
      text: `${path} is truncated at byte ${at} of ${usedBytes}`,
      isCertain: () => false,
      isReceived,
      isInPlace,
    };
  }
  const [originalByte] = file.read(at, 1);
  file.flip(8 * at + rng.below(8));
  const [corruptedByte] = file.read(at, 1);
  // If the file has unsynced writes, they may overwrite the flipped bit, so the corruption may never be detected.
  const wasNeeded =
    corruptedByte !== originalByte &&
    at < usedBytes &&
    file.length === file.durableLength &&
    isNeeded(volume, path);
  return {
    text: `${path} has a bit flipped in byte ${at} of ${usedBytes}`,
    isCertain: () =>
      wasNeeded && isInPlace() && file.read(at, 1)[0] === corruptedByte && isNeeded(volume, path),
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
