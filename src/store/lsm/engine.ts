/**
 * An ordered key-value engine on disk: a log-structured merge tree. (O'Neil et al., 1996; the design
 * follows LevelDB, Dean and Ghemawat, 2011)
 *
 * Writes go to a sorted in-memory buffer, the memtable. When it is full, it is flushed to an SSTable (a "table" in this
 * module), so the disk sees only large sequential writes. Background compactions merge the tables, so that reads do not
 * have to search many of them.
 *
 *     write -> memtable -> flush -> level 0 -> compaction -> level 1 -> compaction -> level 2 …
 *     read  -> memtable, level 0, level 1, … until the key is found
 *
 * Other engines have their own write-ahead log, because the memtable is lost in a crash. This one is designed for a
 * replicated state machine, which already has a log. It records only the log position up to which its tables are
 * complete. After a restart, the caller replays the entries after that position.
 */

import type { Disk } from '../../persistence/disk/disk.ts';
import type { ScrubStep } from '../../persistence/integrity/file-corruption.ts';
import { checkRead } from './arguments.ts';
import type { KeyRange } from './cursor.ts';
import { type DurableLevels, emptyManifest } from './durable-levels.ts';
import type { Change, Entries, Loaded, Needs, Receiving, Snapshot, View } from './handles.ts';
import { bytesOf, sumOf } from './levels.ts';
import { decodeManifest, type Manifest, type Position, tableRecordBytes } from './manifest.ts';
import { type OpenedFiles, openFiles } from './open-files.ts';
import { type EngineOptions, withDefaults } from './options.ts';
import { StoredSnapshot } from './snapshot.ts';
import { SnapshotReceiver, type TransferHistory } from './snapshot-receiver.ts';
import { Writer } from './writer.ts';

/** An ordered key-value engine in a directory. Create it with `Engine.open`. */
export class Engine {
  readonly #disk: Disk;
  readonly #levels: DurableLevels;
  readonly #writer: Writer;
  /** The snapshots that are not released. */
  readonly #snapshots = new Set<StoredSnapshot>();
  readonly #transferHistory: TransferHistory = { checked: new Set(), adopted: [] };

  private constructor(files: OpenedFiles, options: Required<EngineOptions>) {
    this.#disk = files.disk;
    this.#levels = files.levels;
    this.#writer = new Writer(files, options);
  }

  /**
   * Opens the engine in a directory, or creates an empty one. The caller must replay its log after `position`.
   *
   * @throws EngineFault if a file is missing or corrupt. No files are modified in that case
   */
  static async open(disk: Disk, options: EngineOptions = {}): Promise<Engine> {
    const resolvedOptions = withDefaults(options);
    const engine = new Engine(await openFiles(disk, resolvedOptions.cacheBytes), resolvedOptions);
    engine.#writer.compactor.start();
    return engine;
  }

  /**
   * Opens the engine at one of its snapshots, whose manifest the caller has stored. Tables that are not part of the
   * snapshot are deleted.
   *
   * @param manifest null for an empty engine
   * @returns the engine, and the snapshot, which the caller must release
   * @throws RangeError when the manifest is invalid
   * @throws EngineFault if a file is missing or corrupt. No files are modified in that case
   */
  static async openAt(
    disk: Disk,
    manifest: Uint8Array | null,
    options: EngineOptions = {},
  ): Promise<{ readonly engine: Engine; readonly snapshot: Snapshot }> {
    const resolvedOptions = withDefaults(options);
    const snapshotManifest = manifest && decodeManifest(manifest);
    const engine = new Engine(
      await openFiles(disk, resolvedOptions.cacheBytes, snapshotManifest),
      resolvedOptions,
    );
    const snapshot = engine.#snapshotCurrentTables();
    engine.#writer.compactor.start();
    return { engine, snapshot };
  }

  /** The log position of the last write. Right after opening, it is the position of the data on disk. */
  get position(): Position {
    return this.#writer.position;
  }

  /** The position up to which all changes are on disk. The caller needs to keep only later log entries. */
  get durablePosition(): Position {
    return this.#levels.position;
  }

  /** The total size of the live SSTables. */
  get diskBytes(): number {
    return this.#levels.current.bytes;
  }

  /** The number of live SSTables. Each has an open file. */
  get tableCount(): number {
    return this.#levels.current.tables.reduce((sum, { length }) => sum + length, 0);
  }

  /** The total size of obsolete SSTables, which compactions have replaced but views or snapshots still use. */
  get replacedBytes(): number {
    return Math.max(0, this.#levels.openBytes - this.diskBytes);
  }

  /** The total size of the obsolete SSTables that unreleased snapshots still use. It is included in `replacedBytes`. */
  get replacedInSnapshotsBytes(): number {
    const kept = new Set([...this.#snapshots].flatMap(({ tables }) => tables));
    for (const table of this.#levels.current.tables.flat()) kept.delete(table);
    return bytesOf([...kept]);
  }

  /** The size of the largest SSTable. Space-reclaiming compaction (`thin`) needs at most this much free space. */
  get largestTableBytes(): number {
    const tables = this.#levels.current.tables.flat();
    return tables.reduce((max, { info }) => Math.max(max, info.bytes), 0);
  }

  /** The approximate length of the manifest. Each flush, merge and snapshot writes it again. */
  get manifestBytes(): number {
    const tables = this.#levels.current.tables.flat();
    return sumOf(
      tables,
      ({ info }) => tableRecordBytes + info.smallest.length + info.largest.length,
    );
  }

  /** The size of the changes that are only in memory. A flush needs at most about this much space. */
  get unwrittenBytes(): number {
    return this.#writer.unwrittenBytes;
  }

  /** Whether a compaction is blocked by a lack of disk space. Call `compacted` to retry. */
  get waitsForSpace(): boolean {
    return this.#writer.compactor.waitsForSpace;
  }

  /** Whether a space-reclaiming compaction is running: see `thin`. */
  get isThinning(): boolean {
    return this.#writer.compactor.isReclaiming;
  }

  /**
   * Applies a batch of changes atomically, in memory. They become durable with a later flush.
   *
   * @param position the position of the log entry that caused the changes. Pass null if more changes of the same entry
   * follow, and write those before awaiting anything. The default, the current position, is for changes that are not in
   * the log and that the caller would repeat after a restart
   * @throws EngineFault if an earlier disk write has failed. In that case nothing is changed
   */
  write(changes: readonly Change[], position: Position | null = this.#writer.position): void {
    this.#writer.write(changes, position);
  }

  /**
   * Bulk-loads changes directly into SSTables, which is cheaper than `write` and `flush`. The keys must be sorted and
   * unique. The iterator may reuse its arrays between changes. Reads see the changes once the promise resolves. Later
   * writes take precedence.
   *
   * @throws EngineFault if the keys are not sorted or a disk write fails. No change is applied in that case
   */
  writeSorted(changes: Iterable<Change>): Promise<void> {
    return this.#writer.writeSorted(changes);
  }

  /**
   * Backpressure for writers. Returns null, or a promise to await before the next write if flushes and compactions have
   * fallen behind. Writes are still accepted if you ignore it, but memory use grows without limit.
   */
  room(): Promise<void> | null {
    return this.#writer.waitForCapacity();
  }

  /** Whether flushes or compactions are starting to fall behind. If so, the `pause` callback should not delay them. */
  get hasBacklog(): boolean {
    return this.#writer.hasBacklog;
  }

  /** Whether compactions are so far behind that writes are throttled to their throughput. */
  get isLagging(): boolean {
    return this.#writer.compactor.isLagging;
  }

  /** The value of a key: see `View.get`. */
  get(key: Uint8Array): Uint8Array | undefined | Promise<Uint8Array | undefined> {
    return this.#writer.contents.get(key);
  }

  /**
   * Returns a consistent point-in-time view. Call `release` when you no longer need it. Otherwise its files are kept
   * until it is garbage collected.
   */
  view(): View {
    return this.#writer.contents.view();
  }

  /** Reads up to `limit` entries of a range: see `View.read`. */
  read(range: KeyRange, limit: number, isReverse = false): Entries | Promise<Entries> {
    checkRead(range, limit, isReverse);
    return this.#writer.contents.read(range, limit, isReverse);
  }

  /**
   * Prefetches and pins keys and ranges, so that they can be read synchronously. Returns a promise only if it has to
   * wait for the disk.
   */
  load(needs: Needs): Loaded | Promise<Loaded> {
    return this.#writer.contents.load(needs);
  }

  /**
   * Makes all changes up to the current position durable. After a disk failure it retries, and if that succeeds, writes
   * are accepted again.
   *
   * @throws EngineFault if a disk write fails. Previously flushed data is unaffected
   */
  flush(): Promise<void> {
    return this.#writer.flushAll();
  }

  /**
   * Runs compactions until no level is too large, or there is no disk space for another step.
   *
   * @throws EngineFault if a compaction fails
   */
  compacted(): Promise<void> {
    return this.#writer.compacted();
  }

  /**
   * Reclaims the space of all keys that were deleted before the call. Without this, tombstones trigger a compaction
   * only where they make up a quarter of the entries. Views and snapshots keep their files until they are released.
   *
   * @throws EngineFault if a disk write fails
   */
  async purge(): Promise<void> {
    await this.flush();
    this.#writer.compactor.purge();
    await this.compacted();
  }

  /**
   * Space-reclaiming compaction. Like `purge`, but rewrites one table at a time, so that it works on a nearly full
   * disk: see space-reclaim.ts. It also drops overwritten values.
   *
   * @throws EngineFault if a disk write fails
   */
  async thin(): Promise<void> {
    await this.flush();
    this.#writer.compactor.reclaim();
    await this.compacted();
  }

  /**
   * Verifies all files of the running engine, about `stepBytes` per step. A corrupt manifest is rewritten. Finish
   * iterating before you close the engine.
   *
   * @throws EngineFault on any other corruption, or the disk's error
   */
  scrub(stepBytes: number): AsyncIterable<ScrubStep> {
    return this.#levels.scrub(stepBytes);
  }

  /**
   * Flushes, and returns the contents at the time of the call as a set of files that another engine can receive.
   *
   * @throws EngineFault when the flush fails
   */
  snapshot(): Promise<Snapshot> {
    return new Promise((resolve, reject) => {
      let isPending = true;
      this.#writer
        .flushAll(() => isPending && resolve(this.#snapshotCurrentTables()))
        .catch((error) => {
          isPending = false;
          reject(error);
        });
    });
  }

  #snapshotCurrentTables(): Snapshot {
    const { current, position } = this.#levels;
    const untrack = (): void => void this.#snapshots.delete(snapshot);
    const snapshot = new StoredSnapshot(this.#disk, current, position, untrack);
    this.#snapshots.add(snapshot);
    return snapshot;
  }

  /**
   * Starts or resumes receiving a snapshot of another engine. When it is complete, it
   * replaces all contents. Until then, nothing changes.
   *
   * @param manifest the snapshot's manifest
   * @throws RangeError if the manifest is invalid
   */
  receive(manifest: Uint8Array): Promise<Receiving> {
    return SnapshotReceiver.start(this.#disk, manifest, {
      tables: this.#levels.current.tables.flat().map(({ info }) => info),
      history: this.#transferHistory,
      adopt: (...received) => this.#levels.adopt(...received),
      replace: async (adopted) => (await this.#replace(adopted)).release(),
    });
  }

  /**
   * Replaces the engine's contents with a snapshot that `Receiving.keep` has stored. A failure deletes neither the old
   * contents nor the snapshot.
   *
   * @param manifest null to remove everything
   * @returns the snapshot, which the caller must release
   */
  restore(manifest: Uint8Array | null): Promise<Snapshot> {
    return this.#replace(manifest === null ? emptyManifest : decodeManifest(manifest));
  }

  #replace(manifest: Manifest): Promise<Snapshot> {
    return this.#writer.replace(manifest, () => this.#snapshotCurrentTables());
  }

  /**
   * Stops background work, and closes the files. Changes since the last flush are lost and must be replayed. Call
   * `flush` first to make the next start faster.
   */
  close(): Promise<void> {
    return this.#writer.close();
  }

  /** For `await using`: calls `close`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}
