/** Verifies every checksum of a set of SSTables, without opening an engine. */

import type { Disk } from '../../persistence/disk/disk.ts';
import type { ScrubStep } from '../../persistence/integrity/file-corruption.ts';
import { BlockCache } from './cache.ts';
import { EngineFault } from './fault.ts';
import { decodeManifest } from './manifest.ts';
import { Table } from './table.ts';
import { type TableInfo, tableName } from './table-format.ts';

/** The result of verifying one SSTable of a snapshot. */
export interface CheckedTable {
  readonly file: string;
  readonly bytes: number;
  readonly entries: number;
  /** Null if the table is intact. */
  readonly fault: EngineFault | null;
}

/**
 * Verifies all SSTables of a snapshot. It changes nothing, and takes no lock.
 *
 * @param manifest the snapshot's manifest
 * @throws RangeError if the manifest is invalid
 */
export async function checkSnapshot(
  disk: Disk,
  manifest: Uint8Array,
): Promise<readonly CheckedTable[]> {
  const checked: CheckedTable[] = [];
  for (const info of decodeManifest(manifest).levels.flat()) {
    const { number, bytes, entries } = info;
    const fault = await findTableError(disk, info);
    checked.push({ file: tableName(number), bytes, entries, fault });
  }
  return checked;
}

/** Verifies a table. Returns the error, or null if the table is intact. */
export async function findTableError(
  disk: Disk,
  info: TableInfo,
  name: string = tableName(info.number),
): Promise<EngineFault | null> {
  try {
    for await (const _ of checkTable(disk, info, Number.POSITIVE_INFINITY, name));
    return null;
  } catch (error) {
    if (error instanceof EngineFault) return error;
    throw error;
  }
}

/**
 * Verifies a table. The file is reopened by name, because an existing handle would still work after the file was
 * deleted or replaced.
 *
 * @throws EngineFault when it is missing or corrupt
 */
export async function* checkTable(
  disk: Disk,
  info: TableInfo,
  stepBytes: number,
  name: string = tableName(info.number),
): AsyncIterable<ScrubStep> {
  const table = await Table.open(disk, info, new BlockCache(0), name);
  try {
    const readBlock = table.reader();
    let [readBytes, countedBytes] = [0, 0];
    for (let at = 0; at < table.blockCount; at++) {
      await readBlock(at);
      readBytes += table.blockBytes(at);
      if (readBytes - countedBytes < stepBytes) continue;
      yield { bytes: readBytes - countedBytes };
      countedBytes = readBytes;
    }
    yield { bytes: info.bytes - countedBytes };
  } finally {
    await table.close();
  }
}
