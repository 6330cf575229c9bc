/**
 * The manifest lists the live SSTables of each level, and the log position up to which they are complete. Tables that
 * it does not list are garbage.
 *
 * Each change writes a complete new manifest to a temporary file and renames it, so a crash leaves either the old
 * manifest or the new one.
 *
 *     | type        | what                                                                   |
 *     | u32         | format                                                                 |
 *     | u32         | checksum of all that follows                                           |
 *     | u64         | the next number for a file                                             |
 *     | u64, bytes  | position: the index, and the caller's metadata                         |
 *     | u32         | number of levels                                                       |
 *     | for each    | u32 number of tables                                                   |
 *     | for each    | u64 number, u32 length, u32 entries, u32 tombstones, u32 checksum,     |
 *     |             | smallest and largest key as bytes                                      |
 *
 * Byte strings are prefixed with their length as a u32. Integers are little-endian.
 */

import { writeAndClose } from '../../persistence/disk/close-on-failure.ts';
import type { Disk } from '../../persistence/disk/disk.ts';
import { crc32c } from '../../persistence/integrity/crc32c.ts';
import { readWithRetries } from '../../persistence/integrity/file-corruption.ts';
import { readUint32, writeUint32 } from './bytes.ts';
import { EngineFault, pathIn } from './fault.ts';
import type { TableInfo } from './table-format.ts';

/** A position in the caller's log. */
export interface Position {
  /** The index of the last entry that is applied. */
  readonly index: number;
  /** Opaque data that the caller needs after a restart, such as the term and membership. */
  readonly metadata: Uint8Array;
}

export interface Manifest {
  readonly nextNumber: number;
  readonly position: Position;
  /** The tables of each level, in order. */
  readonly levels: readonly (readonly TableInfo[])[];
}

export const manifestName = 'manifest';
const format = 0x314d4c52; // RLM1
const headerBytes = 8;
/** The size of the fixed-width fields of a table's record in the manifest. */
export const tableRecordBytes = 32;
/**
 * A table is not considered full until its size is this multiple of its key length. The manifest stores two keys per
 * table, so with very long keys it would otherwise duplicate most of the data.
 */
export const minKeysPerTable = 16;

export function encodeManifest({ nextNumber, position, levels }: Manifest): Uint8Array {
  const keyBytes = levels
    .flat()
    .reduce((sum, { smallest, largest }) => sum + smallest.length + largest.length, 0);
  const tableBytes = tableRecordBytes * levels.flat().length;
  const length = headerBytes + 24 + position.metadata.length + 4 * levels.length;
  const encoded = new Uint8Array(length + tableBytes + keyBytes);
  let at = headerBytes;
  const number32 = (value: number): void => {
    writeUint32(encoded, at, value);
    at += 4;
  };
  const number64 = (value: number): void => {
    number32(value % 2 ** 32);
    number32(Math.floor(value / 2 ** 32));
  };
  const bytes = (value: Uint8Array): void => {
    number32(value.length);
    encoded.set(value, at);
    at += value.length;
  };
  number64(nextNumber);
  number64(position.index);
  bytes(position.metadata);
  number32(levels.length);
  for (const tables of levels) {
    number32(tables.length);
    for (const table of tables) {
      number64(table.number);
      number32(table.bytes);
      number32(table.entries);
      number32(table.deletions);
      number32(table.checksum);
      bytes(table.smallest);
      bytes(table.largest);
    }
  }
  writeUint32(encoded, 0, format);
  writeUint32(encoded, 4, crc32c(encoded, headerBytes));
  return encoded;
}

/** @throws RangeError when the bytes are not a valid manifest */
export function decodeManifest(encoded: Uint8Array): Manifest {
  if (encoded.length < headerBytes) throw new RangeError('the file is truncated');
  if (readUint32(encoded, 0) !== format) throw new RangeError('unknown format');
  if (readUint32(encoded, 4) !== crc32c(encoded, headerBytes)) {
    throw new RangeError('checksum mismatch');
  }
  let at = headerBytes;
  const take = (length: number): number => {
    const start = at;
    at += length;
    if (at > encoded.length) throw new RangeError('the file is truncated');
    return start;
  };
  const number32 = (): number => readUint32(encoded, take(4));
  const number64 = (): number => {
    const value = number32() + 2 ** 32 * number32();
    if (!Number.isSafeInteger(value)) throw new RangeError('a number in the manifest is too large');
    return value;
  };
  const bytes = (): Uint8Array => {
    const length = number32();
    const start = take(length);
    return new Uint8Array(encoded.subarray(start, start + length));
  };
  const list = <Item>(item: () => Item): Item[] => {
    const items: Item[] = [];
    for (let remaining = number32(); remaining > 0; remaining--) items.push(item());
    return items;
  };
  const nextNumber = number64();
  const position = { index: number64(), metadata: bytes() };
  const levels = list(() =>
    list(() => ({
      number: number64(),
      bytes: number32(),
      entries: number32(),
      deletions: number32(),
      checksum: number32(),
      smallest: bytes(),
      largest: bytes(),
    })),
  );
  if (at !== encoded.length) throw new RangeError('unexpected trailing bytes');
  if (levels.length === 0) throw new RangeError('the manifest has no levels');
  return { nextNumber, position, levels };
}

/**
 * Reads the manifest of a directory. Returns null for a new directory.
 *
 * @throws EngineFault when it is missing or corrupt
 */
export async function readManifest(disk: Disk, names: readonly string[]): Promise<Manifest | null> {
  const where = pathIn(disk.path, manifestName);
  if (!names.includes(manifestName)) {
    if (!names.some((name) => name.endsWith('.table'))) return null;
    throw new EngineFault(
      'missing',
      where,
      'the file is missing, although the directory contains SSTables',
    );
  }
  const bytes = await readWithRetries(
    where,
    () => disk.read(manifestName),
    (problem, what) => new EngineFault(problem, where, what),
  );
  try {
    return decodeManifest(bytes);
  } catch (error) {
    const { message } = error as Error;
    throw new EngineFault(hasNewerFormat(bytes) ? 'newerFormat' : 'damaged', where, message);
  }
}

/**
 * Whether a newer version wrote the manifest. A higher format number could also be a flipped bit in a current manifest.
 * To tell the two apart, future formats include the format number in their checksum.
 */
function hasNewerFormat(bytes: Uint8Array): boolean {
  if (bytes.length < headerBytes) return false;
  const storedFormat = readUint32(bytes, 0);
  const isLater = storedFormat > format && storedFormat % 2 ** 24 === format % 2 ** 24;
  return isLater && readUint32(bytes, 4) !== crc32c(bytes, headerBytes);
}

/**
 * Writes a manifest to a temporary file. Fsyncs it and the directory, which also makes new table names durable.
 *
 * @returns the name of the file, for `installManifest`
 * @throws the disk's error. The current manifest then remains in effect
 */
export async function prepareManifest(disk: Disk, manifest: Manifest): Promise<string> {
  // File numbers are never reused, so there is no earlier content to truncate.
  const name = `manifest-${manifest.nextNumber}.tmp`;
  try {
    await writeAndClose(disk, name, encodeManifest(manifest));
    await disk.syncNames();
    return name;
  } catch (error) {
    // Remove the temporary file, or each failed attempt on a full disk would leave another one behind.
    await disk.remove(name).catch(() => {});
    throw error;
  }
}

/**
 * Renames a prepared manifest into place. If this fails, either the old or the new manifest may be in effect when the
 * engine is reopened.
 */
export async function installManifest(disk: Disk, name: string): Promise<void> {
  await disk.rename(name, manifestName);
  await disk.syncNames();
}
