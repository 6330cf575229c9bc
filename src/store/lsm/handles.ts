/** The handles that an engine returns: views, loaded keys, and snapshots. The caller must release each of them. */

import type { Cursor, KeyRange } from './cursor.ts';
import type { Position } from './manifest.ts';

/** A key with its new value. Undefined deletes it. */
export type Change = readonly [key: Uint8Array, value: Uint8Array | undefined];

/** Key-value pairs. The caller must not modify the bytes. */
export type Entries = readonly (readonly [key: Uint8Array, value: Uint8Array])[];

/**
 * A point-in-time view of an engine, which later writes do not affect. Its methods return a promise only if they must
 * wait for the disk or yield to the event loop.
 */
export interface View {
  /** The value of a key, or undefined. It must not be changed. */
  get(key: Uint8Array): Uint8Array | undefined | Promise<Uint8Array | undefined>;
  /**
   * Reads up to `limit` entries of a range, in ascending order, or descending if `isReverse` is set. To paginate,
   * continue after the last returned key.
   *
   * @param isEnough called with the size of each entry, in bytes. Returning true ends the read after that entry
   */
  read(
    range: KeyRange,
    limit: number,
    isReverse?: boolean,
    isEnough?: (bytes: number) => boolean,
  ): Entries | Promise<Entries>;
  /**
   * Calls `visit` with a cursor at each entry of a range, until it returns false. Nothing is copied.
   *
   * @internal
   */
  scan(
    range: KeyRange,
    isReverse: boolean,
    visit: (entry: Cursor) => boolean,
  ): Promise<void> | null;
  /** The number of keys in a range. It reads all of them, but copies nothing. */
  count(range: KeyRange): number | Promise<number>;
  /** Releases the view, so that obsolete files can be deleted. */
  release(): void;
}

/** The keys and ranges for `Engine.load` to prefetch. */
export interface Needs {
  readonly keys: Iterable<Uint8Array>;
  readonly ranges: Iterable<KeyRange>;
  /** The memory limit for the prefetched blocks. Above it, the load rejects with `LoadTooLarge`. Default: no limit. */
  readonly maxBytes?: number;
}

/** Prefetched keys and ranges, which can be read synchronously. Reads also see later writes. */
export interface Loaded {
  /**
   * The current value of a key.
   *
   * @throws Error when it was not loaded
   */
  get(key: Uint8Array): Uint8Array | undefined;
  /**
   * The current entries of a range: see `View.read`.
   *
   * @throws Error when it was not loaded
   */
  read(range: KeyRange, limit: number, isReverse?: boolean): Entries;
  /**
   * The current number of keys in a range.
   *
   * @throws Error when it was not loaded
   */
  count(range: KeyRange): number;
  /** Unpins the loaded blocks and their files. */
  release(): void;
}

/** A file of a snapshot. */
export interface SnapshotFile {
  readonly name: string;
  /** The file's length. */
  readonly bytes: number;
}

/** The engine's contents at a log position, as a set of immutable files. They are kept until `release`. */
export interface Snapshot {
  readonly position: Position;
  /** The snapshot's manifest. Pass it to `Engine.receive` on the receiving engine to start a transfer. */
  readonly manifest: Uint8Array;
  readonly files: readonly SnapshotFile[];
  /** The number of entries in the files, including overwritten values and tombstones. */
  readonly entries: number;
  /**
   * Reads `length` bytes of a file at `offset`, or fewer at the end of the file. The whole file is verified before its
   * first chunk is returned, and again before its last.
   *
   * @throws RangeError when the snapshot has no such file
   * @throws EngineFault when the file is corrupt
   */
  read(name: string, offset: number, length: number): Promise<Uint8Array>;
  /** Releases the snapshot, so that obsolete files can be deleted. */
  release(): void;
}

/** An incoming snapshot transfer. The engine serves its old contents until the transfer is finished. */
export interface Receiving {
  /** The log position of the snapshot. */
  readonly position: Position;
  /** All files of the snapshot. */
  readonly files: readonly SnapshotFile[];
  /** The incomplete files, each with the offset at which to resume. */
  readonly missing: readonly (SnapshotFile & { readonly from: number })[];
  /**
   * Writes the next chunk of a file at this byte offset.
   *
   * @throws RangeError if this is not the expected chunk
   * @throws EngineFault if the completed file is corrupt. It must then be sent again
   */
  write(name: string, offset: number, data: Uint8Array): Promise<void>;
  /**
   * Replaces the contents of the engine by the snapshot. Earlier views do not change.
   *
   * @throws RangeError when a file is missing
   */
  finish(): Promise<void>;
  /**
   * An alternative to `finish` that makes the received files durable without replacing the engine's contents.
   *
   * @returns a manifest for `Engine.restore` and `Engine.openAt`
   * @throws RangeError when a file is missing
   */
  keep(): Promise<Uint8Array>;
  /** Closes the open files. Received files are kept, so that the transfer can be resumed. */
  close(): Promise<void>;
  /** Aborts the transfer, and deletes the received files. */
  discard(): Promise<void>;
}
