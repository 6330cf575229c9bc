/**
 * The set of SSTables that the manifest lists. Every change is an atomic commit: the new tables are fsynced, a new
 * manifest replaces the previous one, and only then do readers see the new levels.
 */

import { closeOnFailure } from '../../persistence/disk/close-on-failure.ts';
import { type Disk, removeIfPresent } from '../../persistence/disk/disk.ts';
import {
  corruptionOf,
  type FileCorruption,
  missingText,
  type ScrubStep,
} from '../../persistence/integrity/file-corruption.ts';
import { compareFile, scrubLock } from '../../persistence/integrity/small-file.ts';
import type { BlockCache } from './cache.ts';
import { removeTables } from './compaction.ts';
import { EngineFault, pathIn } from './fault.ts';
import { bytesOf, Levels, type Tables } from './levels.ts';
import {
  encodeManifest,
  installManifest,
  type Manifest,
  manifestName,
  type Position,
  prepareManifest,
  readManifest,
} from './manifest.ts';
import { isPartiallyReceived } from './snapshot-receiver.ts';
import { Table } from './table.ts';
import { type TableInfo, tableName } from './table-format.ts';
import { checkTable } from './verify.ts';

/** The names of files that belong to an engine. Others are never touched. */
const engineFilePattern = /^(\d{10,}\.table|manifest-\d+\.tmp)$/;

export const isEngineFile = (name: string): boolean => engineFilePattern.test(name);

export const emptyManifest: Manifest = {
  nextNumber: 1,
  position: { index: 0, metadata: new Uint8Array(0) },
  levels: [[]],
};

/** Computes the new levels from the current ones and the added tables. */
export type LevelsChange = (levels: readonly Tables[], added: Tables) => readonly Tables[];

interface Commit {
  readonly added: readonly TableInfo[];
  readonly change: LevelsChange;
  /** The new log position, or null to keep the current one. */
  readonly position: Position | null;
  /** Called instead of `onChange` when a snapshot is installed. The snapshot's tables are kept if the commit fails. */
  readonly onReplaced?: () => void;
}

export class DurableLevels {
  /** Called when the levels have changed. */
  onChange: () => void = () => {};
  /** Called whenever a read of a table finds corruption or fails. */
  onReadError: Table['onReadError'] = () => {};
  readonly #disk: Disk;
  readonly #cache: BlockCache;
  #current: Levels;
  /** The manifest as it is on the disk. */
  #manifest: Manifest;
  /**
   * Set if the manifest was corrupt, and was rewritten when the engine opened. The next scrub reports and clears it.
   */
  #repaired: FileCorruption | null = null;
  #nextNumber: number;
  /** The tail of the promise chain that serializes commits. */
  #committing: Promise<unknown> = Promise.resolve();
  /** All tables whose files are open. This includes obsolete tables that readers still use. */
  readonly #open = new Set<Table>();
  /** Serializes deletions, because many at once would occupy the thread pool that log writes need. */
  #removing: Promise<void> = Promise.resolve();

  private constructor(
    disk: Disk,
    cache: BlockCache,
    manifest: Manifest,
    tables: readonly Tables[],
  ) {
    this.#disk = disk;
    this.#cache = cache;
    for (const table of tables.flat()) this.#add(table);
    this.#current = this.#levelsOf(tables);
    this.#manifest = manifest;
    this.#nextNumber = manifest.nextNumber;
  }

  /**
   * @param snapshotManifest a snapshot to open instead of the latest contents; null to open an empty engine
   * @throws EngineFault if a file is missing or corrupt. No files are modified in that case
   */
  static async open(
    disk: Disk,
    cache: BlockCache,
    snapshotManifest?: Manifest | null,
  ): Promise<DurableLevels> {
    const names = await disk.list();
    if (snapshotManifest !== undefined)
      return DurableLevels.#openAtSnapshot(disk, cache, snapshotManifest, names);
    const stored = await readManifest(disk, names);
    const manifest = stored ?? emptyManifest;
    const tables = await openTables(disk, cache, manifest.levels);
    return await closeOnFailure(tables.flat(), async () => {
      await removeUnusedFiles(disk, names, manifest);
      // Write the manifest before any table, so that tables without a manifest always mean corruption.
      if (stored === null) await installManifest(disk, await prepareManifest(disk, manifest));
      return new DurableLevels(disk, cache, manifest, tables);
    });
  }

  static async #openAtSnapshot(
    disk: Disk,
    cache: BlockCache,
    snapshotManifest: Manifest | null,
    names: readonly string[],
  ): Promise<DurableLevels> {
    let repaired: FileCorruption | null = null;
    const current = await readManifest(disk, names).catch((error: unknown) => {
      repaired = corruptionOf(error);
      return null;
    });
    const numbers = names.map((name) =>
      engineFilePattern.test(name) ? Number(/\d+/.exec(name)) : 0,
    );
    const nextNumber = Math.max(current?.nextNumber ?? 1, Math.max(0, ...numbers) + 1);
    const manifest = { ...(snapshotManifest ?? emptyManifest), nextNumber };
    const tables = await openTables(disk, cache, manifest.levels);
    return await closeOnFailure(tables.flat(), async () => {
      // Remove unused files first, because the disk may be full.
      const remaining =
        current === null ? names : await removeUnusedFiles(disk, names, manifest, current);
      const isCurrent =
        current !== null && Buffer.compare(encodeManifest(current), encodeManifest(manifest)) === 0;
      // The manifest was fsynced before its rename, but a crash may have prevented the directory fsync.
      if (isCurrent) await disk.syncNames();
      else await installManifest(disk, await prepareManifest(disk, manifest));
      await removeUnusedFiles(disk, remaining, manifest);
      const levels = new DurableLevels(disk, cache, manifest, tables);
      levels.#repaired = repaired;
      return levels;
    });
  }

  #add(table: Table): void {
    table.onReadError = (fault) => this.onReadError(fault);
    this.#open.add(table);
  }

  #levelsOf(tables: readonly Tables[]): Levels {
    return new Levels(tables, (table) => this.#remove(table));
  }

  get current(): Levels {
    return this.#current;
  }

  /** The log position up to which all changes are in SSTables. */
  get position(): Position {
    return this.#manifest.position;
  }

  /** The total size of all open tables, including obsolete ones that readers still use. */
  get openBytes(): number {
    return bytesOf([...this.#open]);
  }

  createNumber(): number {
    return this.#nextNumber++;
  }

  /**
   * Atomically commits a change to the set of SSTables, together with a new log position if one is given.
   *
   * @param added the new tables, which are deleted if the commit fails
   * @throws EngineFault or the disk's error, in which case the levels are unchanged
   */
  commit(
    added: readonly TableInfo[],
    change: LevelsChange,
    position: Position | null = null,
  ): Promise<void> {
    return this.#commit({ added, change, position });
  }

  #commit(next: Commit): Promise<void> {
    return this.#afterCommits(() => this.#commitNow(next));
  }

  #afterCommits<Result>(work: () => Promise<Result>): Promise<Result> {
    const result = this.#committing.then(work);
    this.#committing = result.catch(() => {});
    return result;
  }

  /** See `Engine.scrub`. */
  async *scrub(stepBytes: number): AsyncIterable<ScrubStep> {
    const repaired = this.#repaired;
    this.#repaired = null;
    if (repaired !== null) yield { bytes: 0, repaired };
    for (const table of [...this.#open]) {
      try {
        for await (const step of checkTable(this.#disk, table.info, stepBytes)) {
          yield step;
          if (!this.#open.has(table)) break;
        }
      } catch (error) {
        // Ignore the error if the table is no longer open, which means that a compaction has removed it.
        if (this.#open.has(table)) throw error;
      }
    }
    yield scrubLock(this.#disk);
    yield await this.#afterCommits(() => this.#scrubManifest());
  }

  async #scrubManifest(): Promise<ScrubStep> {
    const expected = encodeManifest(this.#manifest);
    const repaired = await compareFile(this.#disk, manifestName, expected);
    if (repaired === null) return { bytes: expected.length };
    const writing = this.#commitNow({ added: [], change: (levels) => levels, position: null });
    // Ignore a failure to rewrite the manifest. The tables are still intact, and the next scrub retries.
    return await writing.then(
      () => ({ bytes: expected.length, repaired }),
      () => ({ bytes: 0 }),
    );
  }

  /** Durably renames the files of a received snapshot to local SSTable names. Reads ignore them until `replace`. */
  async adopt(manifest: Manifest, parts: readonly string[]): Promise<Manifest> {
    const levels: TableInfo[][] = [];
    let at = 0;
    for (const tables of manifest.levels) {
      const adopted: TableInfo[] = [];
      for (const info of tables) {
        const number = this.createNumber();
        await this.#renamePart(parts[at++] as string, tableName(number));
        adopted.push({ ...info, number });
      }
      levels.push(adopted);
    }
    await this.#disk.syncNames();
    return { ...manifest, levels };
  }

  async #renamePart(part: string, name: string): Promise<void> {
    await this.#disk.rename(part, name).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error;
      throw new EngineFault('missing', pathIn(this.#disk.path, part), missingText);
    });
  }

  /**
   * Replaces all tables with the snapshot tables that `adopt` has renamed.
   *
   * @param onReplaced called as soon as the tables are replaced
   * @throws EngineFault or the disk's error. The snapshot's files are kept, because they may still be referenced
   */
  async replace({ levels, position }: Manifest, onReplaced: () => void): Promise<void> {
    const added = levels.flat();
    const change: LevelsChange = (_, tables) => {
      const remaining = [...tables];
      return levels.map(({ length }) => remaining.splice(0, length));
    };
    await this.#commit({ added, change, position, onReplaced });
  }

  async #commitNow({ added, change, position, onReplaced }: Commit): Promise<void> {
    let prepared: string;
    let manifest: Manifest;
    let next: readonly Tables[];
    const opened: Table[] = [];
    try {
      // Open the tables one at a time, because verifying an index takes a while.
      for (const info of added) opened.push(await Table.open(this.#disk, info, this.#cache));
      next = change(this.#current.tables, opened);
      const nextNumber = this.createNumber() + 1;
      const levels = next.map((tables) => tables.map(({ info }) => info));
      manifest = { nextNumber, position: position ?? this.position, levels };
      prepared = await prepareManifest(this.#disk, manifest);
    } catch (error) {
      for (const table of opened) await table.close();
      const unused = onReplaced === undefined ? added : [];
      await removeTables(
        this.#disk,
        unused.map(({ number }) => number),
      );
      throw error;
    }
    for (const table of opened) this.#add(table);
    await installManifest(this.#disk, prepared);
    const last = this.#current;
    this.#current = this.#levelsOf(next);
    this.#manifest = manifest;
    (onReplaced ?? this.onChange)();
    last.release();
  }

  /** Closes and deletes a table that is no longer referenced. */
  #remove(table: Table): void {
    if (!this.#open.delete(table)) return;
    this.#removing = this.#removing
      .then(() => table.close())
      .then(() => removeTables(this.#disk, [table.info.number]))
      .catch(() => {});
  }

  /** Closes all files. Later reads fail. */
  async close(): Promise<void> {
    await this.#committing;
    await this.#removing;
    const tables = [...this.#open];
    this.#open.clear();
    for (const table of tables) await table.close();
  }
}

/** Deletes the engine files that none of the manifests references. Returns the names of the remaining files. */
async function removeUnusedFiles(
  disk: Disk,
  names: readonly string[],
  ...manifests: readonly Manifest[]
): Promise<readonly string[]> {
  const tables = manifests.flatMap(({ levels }) => levels.flat());
  const used = new Set(tables.map(({ number }) => tableName(number)));
  const remaining: string[] = [];
  for (const name of names) {
    const isUsed = engineFilePattern.test(name)
      ? used.has(name)
      : !(await isPartiallyReceived(disk, name));
    if (isUsed) remaining.push(name);
    else await removeIfPresent(disk, name);
  }
  return remaining;
}

/** @throws EngineFault if an SSTable is missing or corrupt */
async function openTables(
  disk: Disk,
  cache: BlockCache,
  levels: readonly (readonly TableInfo[])[],
): Promise<readonly Tables[]> {
  const opening = levels.map((tables) => tables.map((info) => Table.open(disk, info, cache)));
  const results = await Promise.allSettled(opening.flat());
  const failed = results.find((result) => result.status === 'rejected');
  if (failed !== undefined) {
    for (const result of results) if (result.status === 'fulfilled') await result.value.close();
    throw failed.reason;
  }
  return Promise.all(opening.map((tables) => Promise.all(tables)));
}
