/**
 * A snapshot is the set of SSTables that holds the engine's contents at a log position. It references the engine's own
 * files, so nothing is copied. They are kept until `release`.
 */

import { isError } from '../../common/realm.ts';
import type { Disk } from '../../persistence/disk/disk.ts';
import { readRequiredFile } from '../../persistence/refusal.ts';
import type { Snapshot, SnapshotFile } from './handles.ts';
import type { Levels, Tables } from './levels.ts';
import { encodeManifest, type Position } from './manifest.ts';
import type { Table } from './table.ts';
import { type TableInfo, tableName } from './table-format.ts';
import { findTableError } from './verify.ts';

export class StoredSnapshot implements Snapshot {
  readonly position: Position;
  readonly manifest: Uint8Array;
  readonly files: readonly SnapshotFile[];
  readonly entries: number;
  readonly #disk: Disk;
  readonly #levels: Levels;
  readonly #onReleased: () => void;
  #isReleased = false;

  constructor(disk: Disk, levels: Levels, position: Position, onReleased: () => void) {
    this.#onReleased = onReleased;
    this.position = position;
    const tables = levels.tables.map((level) => level.map(({ info }) => info));
    this.manifest = encodeManifest({ nextNumber: 0, position, levels: tables });
    this.files = tables.flat().map(fileOf);
    this.entries = tables.flat().reduce((sum, { entries }) => sum + entries, 0);
    this.#disk = disk;
    this.#levels = levels.retain();
  }

  get tables(): Tables {
    return this.#levels.tables.flat();
  }

  async read(name: string, offset: number, length: number): Promise<Uint8Array> {
    const table = this.tables.find(({ info }) => tableName(info.number) === name);
    if (table === undefined) throw new RangeError(`file ${name} not found in the snapshot`);
    if (this.#isReleased) throw new Error('the snapshot has been released');
    // The caller may release the snapshot during the read. The deleted file would then be mistaken for corruption.
    this.#levels.retain();
    return await this.#readTable(table, offset, length).finally(() => this.#levels.release());
  }

  async #readTable(table: Table, offset: number, length: number): Promise<Uint8Array> {
    const { number, bytes } = table.info;
    const data = await readRequiredFile(this.#disk, tableName(number), offset, length).catch(
      (error: unknown) => error as Error,
    );
    const isWhole = !isError(data) && data.length >= Math.min(length, bytes - offset);
    // Verifying before the first chunk avoids a useless transfer. Verifying before the last chunk detects corruption
    // that occurred during the transfer.
    if (isWhole && offset > 0 && offset + length < bytes) return data;
    const fault = await findTableError(this.#disk, table.info);
    if (fault !== null) table.onReadError(fault);
    if (fault !== null || isError(data)) throw fault ?? data;
    return data;
  }

  release(): void {
    if (this.#isReleased) return;
    this.#isReleased = true;
    this.#levels.release();
    this.#onReleased();
  }
}

export function fileOf({ number, bytes }: TableInfo): SnapshotFile {
  return { name: tableName(number), bytes };
}
