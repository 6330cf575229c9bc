/**
 * Manages a store's snapshot files: the current snapshot, one being received from the leader, and local ones being
 * saved. Each is written to a temporary file, fsynced and renamed. A new snapshot takes effect only when a log record
 * references it, and the previous snapshot is kept until then.
 */

import { messageOf } from '../../common/message-of.ts';
import type { SnapshotChunk, SnapshotMeta } from '../../raft/index.ts';
import type { Disk, ReadOnlyDisk } from '../disk/disk.ts';
import { corruptionOf, type FileCorruption, type ScrubStep } from '../integrity/file-corruption.ts';
import type { SnapshotReference } from '../log/log-record.ts';
import type { OpenSnapshot, SnapshotPart } from '../log-store.ts';
import { isSystemError, StoreRefusal } from '../refusal.ts';
import { partBytes, SnapshotReader, SnapshotWriter, snapshotFileSuffix } from './snapshot-file.ts';

export const temporarySuffix = '.tmp';

interface TrackedSnapshot {
  readonly reference: SnapshotReference;
  /** The snapshot's reader, opened lazily on the first read. */
  reader: Promise<SnapshotReader> | null;
  openCount: number;
}

export class SnapshotFiles {
  readonly #disk: Disk;
  readonly #store: string;
  readonly #onCorruption: (corruption: FileCorruption) => void;
  #nextNumber: number;
  #current: TrackedSnapshot | null;
  /** Superseded snapshots whose files are kept because they are still open, for example by a pending restore. */
  readonly #superseded = new Set<TrackedSnapshot>();
  #receiving: { readonly writer: SnapshotWriter; readonly file: string } | null = null;

  /** @param names the names of all files in the directory */
  constructor(
    disk: Disk,
    store: string,
    current: SnapshotReference | null,
    names: readonly string[],
    onCorruption: (corruption: FileCorruption) => void,
  ) {
    this.#onCorruption = onCorruption;
    this.#disk = disk;
    this.#store = store;
    this.#current = current === null ? null : trackSnapshot(current);
    this.#nextNumber = Math.max(0, ...names.map(numberOf)) + 1;
  }

  /** Writes and fsyncs a local snapshot file. The caller must then append a log record that references it. */
  async save(meta: SnapshotMeta, parts: Iterable<Uint8Array>): Promise<SnapshotReference> {
    const file = this.#nextName();
    const writer = await this.#create(file);
    try {
      // Write small parts, so that other work can run in between.
      for (const part of parts) {
        for (let at = 0; at < part.length; at += partBytes) {
          await writer.append(part.subarray(at, at + partBytes));
        }
      }
      return await this.#finish(writer, file, meta);
    } catch (error) {
      await this.#drop(writer, file);
      throw error;
    }
  }

  /** Writes a chunk of the leader's snapshot. After the last chunk, fsyncs the file and returns its reference. */
  async receive(chunk: SnapshotChunk): Promise<SnapshotReference | null> {
    if (chunk.offset === 0) await this.#startReceiving();
    const receiving = this.#receiving;
    if (receiving === null || receiving.writer.bytes !== chunk.offset) {
      throw new Error(`unexpected snapshot chunk at byte ${chunk.offset}`);
    }
    await receiving.writer.append(chunk.data);
    if (!chunk.isLast) return null;
    const reference = await this.#finish(receiving.writer, receiving.file, chunk.snapshot);
    // Clear `#receiving` only on success, so that after a failure `close` still deletes the temporary file.
    this.#receiving = null;
    return reference;
  }

  /** Makes a snapshot current once the log references it. The previous one is deleted when it has no more readers. */
  adopt(reference: SnapshotReference | null): void {
    const previous = this.#current;
    if (reference === null || reference.file === previous?.reference.file) return;
    this.#current = trackSnapshot(reference);
    if (previous === null) return;
    this.#superseded.add(previous);
    this.#removeIfUnused(previous);
  }

  /** Removes a snapshot that the log will not refer to. */
  discard({ file }: SnapshotReference): void {
    void this.#disk.remove(file).catch(() => {});
  }

  /**
   * Reads a chunk of the current snapshot. Returns null if the snapshot's last index is not `index`.
   *
   * @throws StoreRefusal when the file has changed since it was written
   */
  async read(index: number, offset: number, maxBytes: number): Promise<SnapshotPart | null> {
    const snapshot = this.open(index);
    if (snapshot === null) return null;
    try {
      const data = await snapshot.read(offset, maxBytes);
      return { data, isLast: offset + maxBytes >= snapshot.bytes };
    } finally {
      snapshot.close();
    }
  }

  /**
   * Opens the current snapshot, or returns null if its last index is not `index`. The file is not deleted while it is
   * open. Reads reject with a StoreRefusal if the file is corrupt.
   */
  open(index: number): OpenSnapshot | null {
    const current = this.#current;
    if (current?.reference.meta.index !== index) return null;
    const { reference } = current;
    let isOpen = true;
    current.openCount++;
    return {
      bytes: reference.bytes,
      read: async (offset, maxBytes) => {
        try {
          current.reader ??= SnapshotReader.open(this.#disk, reference);
          const reader = await current.reader;
          return await reader.read(offset, maxBytes);
        } catch (error) {
          // Discard the cached reader, so that the next read reopens the file and can succeed.
          current.reader = null;
          if (isSystemError(error)) throw error;
          const refusal = corruptSnapshotError(this.#disk, reference, error as Error);
          this.#onCorruption({ where: refusal.where, what: refusal.what });
          throw refusal;
        }
      },
      close: () => {
        if (!isOpen) return;
        isOpen = false;
        current.openCount--;
        this.#removeIfUnused(current);
      },
    };
  }

  /** Verifies the checksums of the current snapshot, and of superseded snapshots that are still open. */
  async *scrub(stepBytes: number): AsyncIterable<ScrubStep> {
    for (const snapshot of [this.#current, ...this.#superseded])
      if (snapshot !== null) yield* this.#scrubFile(snapshot, stepBytes);
  }

  async *#scrubFile(snapshot: TrackedSnapshot, stepBytes: number): AsyncIterable<ScrubStep> {
    const { reference } = snapshot;
    const isInUse = (): boolean => snapshot === this.#current || this.#superseded.has(snapshot);
    try {
      const reader = await SnapshotReader.open(this.#disk, reference);
      for (let at = 0; at < reference.bytes && isInUse(); at += stepBytes) {
        yield { bytes: (await reader.read(at, stepBytes)).length };
      }
    } catch (error) {
      if (!isInUse()) return;
      throw isSystemError(error)
        ? error
        : corruptSnapshotError(this.#disk, reference, error as Error);
    }
  }

  async close(): Promise<void> {
    const receiving = this.#receiving;
    this.#receiving = null;
    if (receiving !== null) await this.#drop(receiving.writer, receiving.file);
  }

  async #startReceiving(): Promise<void> {
    await this.close();
    const file = this.#nextName();
    this.#receiving = { writer: await this.#create(file), file };
  }

  #nextName(): string {
    return `${String(this.#nextNumber++).padStart(10, '0')}${snapshotFileSuffix}`;
  }

  async #create(file: string): Promise<SnapshotWriter> {
    return new SnapshotWriter(await this.#disk.open(file + temporarySuffix));
  }

  async #finish(
    writer: SnapshotWriter,
    file: string,
    meta: SnapshotMeta,
  ): Promise<SnapshotReference> {
    const { bytes, checksum } = await writer.finish(this.#store, meta);
    await this.#disk.rename(file + temporarySuffix, file);
    await this.#disk.syncNames();
    return { file, meta, bytes, checksum };
  }

  async #drop(writer: SnapshotWriter, file: string): Promise<void> {
    await writer.abandon().catch(() => {});
    await this.#disk.remove(file + temporarySuffix).catch(() => {});
  }

  #removeIfUnused(snapshot: TrackedSnapshot): void {
    if (snapshot.openCount === 0 && this.#superseded.delete(snapshot))
      this.discard(snapshot.reference);
  }
}

function trackSnapshot(reference: SnapshotReference): TrackedSnapshot {
  return { reference, reader: null, openCount: 0 };
}

/** The number in the name of a snapshot file, temporary or not; 0 for other names. */
function numberOf(name: string): number {
  return Number(/^([0-9]{10})\.snapshot/.exec(name)?.[1] ?? 0);
}

export function corruptSnapshotError(
  disk: ReadOnlyDisk,
  { file, meta }: SnapshotReference,
  error: Error,
): StoreRefusal {
  const isMissing = error instanceof StoreRefusal && error.problem === 'missing';
  const what = isMissing ? 'the file is missing' : (corruptionOf(error)?.what ?? messageOf(error));
  return new StoreRefusal(
    isMissing ? 'missing' : 'damaged',
    `${disk.path}/${file}`,
    `the snapshot up to entry ${meta.index} cannot be read: ${what}`,
    disk.path,
  );
}
