/**
 * An ordered key-value engine on disk: a log-structured merge tree. (O'Neil and others, 1996; this
 * form is LevelDB's, Dean and Ghemawat, 2011)
 *
 * Writes go to a sorted table in memory. When it is full, it is written to the disk as a whole. So
 * the disk sees only large sequential writes. Later, tables are merged in the background, so that
 * reads do not have to search many of them.
 *
 *     write -> memtable -> flush -> level 0 -> compaction -> level 1 -> compaction -> level 2 …
 *     read  -> memtable, level 0, level 1, … until the key is found
 *
 * Other engines write each change to a log of their own first, because the memtable is lost in a
 * crash. This one is made for a replicated state machine, which has a log already. So it only
 * remembers up to which entry of that log its tables have everything. After a restart, the caller
 * applies the entries behind it again.
 */

import type { Disk } from '../persistence/disk.ts';
import type { ScrubStep } from '../persistence/file-damage.ts';
import { checkRead } from './arguments.ts';
import type { KeyRange } from './cursor.ts';
import { type DurableLevels, emptyManifest } from './durable-levels.ts';
import type { Change, Entries, Loaded, Needs, Receiving, Snapshot, View } from './handles.ts';
import { bytesOf, sumOf } from './levels.ts';
import { decodeManifest, type Manifest, type Position, tableNumbers } from './manifest.ts';
import { type OpenedFiles, openFiles } from './opening.ts';
import { type EngineOptions, withDefaults } from './options.ts';
import { type EarlierFiles, SnapshotReceiver } from './receiving.ts';
import { StoredSnapshot } from './snapshot.ts';
import { Writer } from './writer.ts';

/** An ordered key-value engine in a directory. Create it with `Engine.open`. */
export class Engine {
  readonly #disk: Disk;
  readonly #levels: DurableLevels;
  readonly #writer: Writer;
  /** The snapshots that are not released. */
  readonly #snapshots = new Set<StoredSnapshot>();
  readonly #earlierFiles: EarlierFiles = { checked: new Set(), adopted: [] };

  private constructor(files: OpenedFiles, options: Required<EngineOptions>) {
    this.#disk = files.disk;
    this.#levels = files.levels;
    this.#writer = new Writer(files, options);
  }

  /**
   * Opens the engine of a directory, or creates an empty one. Its `position` says from where the
   * caller must apply its log again.
   *
   * @throws EngineFault when a file is missing or damaged. Then nothing was changed
   */
  static async open(disk: Disk, options: EngineOptions = {}): Promise<Engine> {
    const all = withDefaults(options);
    const engine = new Engine(await openFiles(disk, all.cacheBytes), all);
    engine.#writer.compactor.start();
    return engine;
  }

  /**
   * Opens the engine as it was at one of its snapshots, for a caller that has kept the manifest. All
   * that the snapshot does not need is removed.
   *
   * @param manifest null for an empty engine
   * @returns the engine, and the snapshot, which is to be released as usual
   * @throws RangeError when this is no manifest
   * @throws EngineFault when a file is missing or damaged. Then nothing was changed
   */
  static async openAt(
    disk: Disk,
    manifest: Uint8Array | null,
    options: EngineOptions = {},
  ): Promise<{ readonly engine: Engine; readonly snapshot: Snapshot }> {
    const all = withDefaults(options);
    const kept = manifest && decodeManifest(manifest);
    const engine = new Engine(await openFiles(disk, all.cacheBytes, kept), all);
    const snapshot = engine.#presentSnapshot();
    engine.#writer.compactor.start();
    return { engine, snapshot };
  }

  /** The position of the last write; after opening, that of the contents on disk. */
  get position(): Position {
    return this.#writer.position;
  }

  /** Everything up to here is on disk. The caller's log is needed only behind it. */
  get durablePosition(): Position {
    return this.#levels.position;
  }

  /** The length of all tables that have the present contents. */
  get diskBytes(): number {
    return this.#levels.current.bytes;
  }

  /** The number of these tables. Each has an open file. */
  get tableCount(): number {
    return this.#levels.current.tables.reduce((sum, { length }) => sum + length, 0);
  }

  /** The length of the other tables. Merges have replaced them, but views or snapshots still keep them. */
  get replacedBytes(): number {
    return Math.max(0, this.#levels.openBytes - this.diskBytes);
  }

  /** The part of `replacedBytes` that snapshots keep. */
  get replacedInSnapshotsBytes(): number {
    const kept = new Set([...this.#snapshots].flatMap(({ tables }) => tables));
    for (const table of this.#levels.current.tables.flat()) kept.delete(table);
    return bytesOf([...kept]);
  }

  /** The length of the largest table. Thinning needs at most this much space. */
  get largestTableBytes(): number {
    const tables = this.#levels.current.tables.flat();
    return tables.reduce((most, { info }) => Math.max(most, info.bytes), 0);
  }

  /** The approximate length of the manifest. Each flush, merge and snapshot writes it again. */
  get manifestBytes(): number {
    const tables = this.#levels.current.tables.flat();
    return sumOf(tables, ({ info }) => tableNumbers + info.smallest.length + info.largest.length);
  }

  /** The size of the changes that are only in memory. A flush needs at most about this much space. */
  get unwrittenBytes(): number {
    return this.#writer.unwrittenBytes;
  }

  /** Whether merges or thinning have found no space. `compacted` tries them again. */
  get waitsForSpace(): boolean {
    return this.#writer.compactor.waitsForSpace;
  }

  /** Whether a table is being thinned. */
  get isThinning(): boolean {
    return this.#writer.compactor.isThinning;
  }

  /**
   * Makes these changes together, in memory. They become durable with a later flush.
   *
   * @param position of the log entry from which they come. Null if more changes of the same entry
   * follow: these must come before anything else is awaited. The last position again is for changes
   * that are not in the log, and that the caller would make again after a restart. Default: this one
   * @throws EngineFault when the disk has refused an earlier write. Then nothing has changed
   */
  write(changes: readonly Change[], position: Position | null = this.#writer.position): void {
    this.#writer.write(changes, position);
  }

  /**
   * Writes changes straight to the disk, with less work than `write` and `flush`. They must be sorted
   * by their keys, each key once. The arrays of a change may be used again for the next. Reads see
   * the changes when it resolves. Later writes count as newer.
   *
   * @throws EngineFault when they are not sorted, or the disk refuses them. Then none is written
   */
  writeSorted(changes: Iterable<Change>): Promise<void> {
    return this.#writer.writeSorted(changes);
  }

  /**
   * Null, or a promise to wait for before the next write, because flushes and compactions lag
   * behind. Writes are still accepted, and use more and more memory.
   */
  room(): Promise<void> | null {
    return this.#writer.room();
  }

  /** Whether flushes or compactions begin to fall behind. They should not rest then. */
  get hasBacklog(): boolean {
    return this.#writer.hasBacklog;
  }

  /** Whether compactions should hurry. Writes are slowed down to their pace. */
  get isLagging(): boolean {
    return this.#writer.compactor.isLagging;
  }

  /** The value of a key: see `View.get`. */
  get(key: Uint8Array): Uint8Array | undefined | Promise<Uint8Array | undefined> {
    return this.#writer.contents.get(key);
  }

  /**
   * The contents at this moment. Call `release` when it is not needed any more. Otherwise its files
   * stay until it is collected as garbage.
   */
  view(): View {
    return this.#writer.contents.view();
  }

  /** Some entries of a range: see `View.read`. */
  read(range: KeyRange, limit: number, isReverse = false): Entries | Promise<Entries> {
    checkRead(range, limit, isReverse);
    return this.#writer.contents.read(range, limit, isReverse);
  }

  /**
   * Loads what will be read next, so that it can be read without waiting. It is a promise only if
   * something must be read from the disk.
   */
  load(needs: Needs): Loaded | Promise<Loaded> {
    return this.#writer.contents.load(needs);
  }

  /**
   * Writes everything up to the present position to the disk. After a failure of the disk, it tries
   * again, and if it succeeds, writes are accepted again.
   *
   * @throws EngineFault when the disk refuses it. What was durable before still is
   */
  flush(): Promise<void> {
    return this.#writer.flushAll();
  }

  /**
   * Resolves when no level is too large, or no further step finds space.
   *
   * @throws EngineFault when the disk refuses a compaction
   */
  compacted(): Promise<void> {
    return this.#writer.compacted();
  }

  /**
   * Gives back the space of all keys that were deleted before the call. Otherwise that happens only where a quarter of
   * the entries is deleted. Views and snapshots keep their files until they are released.
   *
   * @throws EngineFault when the disk refuses it
   */
  async purge(): Promise<void> {
    await this.flush();
    this.#writer.compactor.purge();
    await this.compacted();
  }

  /**
   * Like `purge`, in steps that need the least space: see thinning.ts. Also drops values that were replaced.
   *
   * @throws EngineFault when the disk refuses it
   */
  async thin(): Promise<void> {
    await this.flush();
    this.#writer.compactor.thin();
    await this.compacted();
  }

  /**
   * Reads all files of the engine from the disk while it is in use, about `stepBytes` in each step. A damaged manifest
   * is written again. End the loop before you close the engine.
   *
   * @throws EngineFault at the first other damage, or the disk's error
   */
  scrub(stepBytes: number): AsyncIterable<ScrubStep> {
    return this.#levels.scrub(stepBytes);
  }

  /**
   * The contents at the time of the call as files, for another engine. It flushes first.
   *
   * @throws EngineFault when the disk refuses the flush
   */
  snapshot(): Promise<Snapshot> {
    return new Promise((resolve, reject) => {
      let isWanted = true;
      this.#writer
        .flushAll(() => isWanted && resolve(this.#presentSnapshot()))
        .catch((error) => {
          isWanted = false;
          reject(error);
        });
    });
  }

  #presentSnapshot(): Snapshot {
    const { current, position } = this.#levels;
    const forget = (): void => void this.#snapshots.delete(snapshot);
    const snapshot = new StoredSnapshot(this.#disk, current, position, forget);
    this.#snapshots.add(snapshot);
    return snapshot;
  }

  /**
   * Begins to receive a snapshot of another engine, or goes on with it. When it is complete, it
   * replaces all contents. Until then, nothing changes.
   *
   * @param manifest of the snapshot
   * @throws RangeError when this is no manifest
   */
  receive(manifest: Uint8Array): Promise<Receiving> {
    return SnapshotReceiver.start(this.#disk, manifest, {
      tables: this.#levels.current.tables.flat().map(({ info }) => info),
      earlier: this.#earlierFiles,
      adopt: (...received) => this.#levels.adopt(...received),
      replace: async (adopted) => (await this.#replace(adopted)).release(),
    });
  }

  /**
   * Replaces the contents by a snapshot that `Receiving.keep` has kept. If that fails, both stay.
   *
   * @param manifest null to remove everything
   * @returns the snapshot, which is to be released as usual
   */
  restore(manifest: Uint8Array | null): Promise<Snapshot> {
    return this.#replace(manifest === null ? emptyManifest : decodeManifest(manifest));
  }

  #replace(manifest: Manifest): Promise<Snapshot> {
    return this.#writer.replace(manifest, () => this.#presentSnapshot());
  }

  /**
   * Ends all work, and closes the files. What was written since the last flush is lost, and must be
   * applied again. Call `flush` before, so that the next start is faster.
   */
  close(): Promise<void> {
    return this.#writer.close();
  }
}
