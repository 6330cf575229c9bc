/** What an engine gives to its users: views, loaded keys, and snapshots. Each has to be released. */

import type { KeyRange } from './cursor.ts';
import type { Position } from './manifest.ts';

/** A key with its new value. Undefined deletes it. */
export type Change = readonly [key: Uint8Array, value: Uint8Array | undefined];

/** Keys with their values. Both must not be changed. */
export type Entries = readonly (readonly [key: Uint8Array, value: Uint8Array])[];

/**
 * The contents of an engine at one moment, which later writes do not change. A result is a promise
 * only if it must be read from the disk, or takes long.
 */
export interface View {
  /** The value of a key, or undefined. It must not be changed. */
  get(key: Uint8Array): Uint8Array | undefined | Promise<Uint8Array | undefined>;
  /**
   * The first entries of a range, or in reverse the last ones, the last first. To read a long range
   * in parts, go on after the last key.
   *
   * @param isEnough is told the length of each entry, in bytes, and may end the read after it
   */
  read(
    range: KeyRange,
    limit: number,
    isReverse?: boolean,
    isEnough?: (bytes: number) => boolean,
  ): Entries | Promise<Entries>;
  /** The number of keys in a range. It reads all of them, but copies nothing. */
  count(range: KeyRange): number | Promise<number>;
  /** Ends the view. Its files can be removed when nobody else needs them. */
  release(): void;
}

/** The keys and ranges that will be read. */
export interface Needs {
  readonly keys: Iterable<Uint8Array>;
  readonly ranges: Iterable<KeyRange>;
  /** The load rejects with `LoadTooLarge` if their blocks take more memory. Default: no limit. */
  readonly maxBytes?: number;
}

/** Loaded keys and ranges, which can be read without waiting. Later writes can be seen. */
export interface Loaded {
  /**
   * The present value of a key.
   *
   * @throws Error when it was not loaded
   */
  get(key: Uint8Array): Uint8Array | undefined;
  /**
   * Present entries of a range: see `View.read`.
   *
   * @throws Error when it was not loaded
   */
  read(range: KeyRange, limit: number, isReverse?: boolean): Entries;
  /**
   * The present number of keys in a range.
   *
   * @throws Error when it was not loaded
   */
  count(range: KeyRange): number;
  /** Ends its use of memory and files. */
  release(): void;
}

/** A file of a snapshot. */
export interface SnapshotFile {
  readonly name: string;
  /** The file's length. */
  readonly bytes: number;
}

/** Everything up to a position, as a set of immutable files. They stay until `release`. */
export interface Snapshot {
  readonly position: Position;
  /** Describes the snapshot. `Engine.receive` needs it first. */
  readonly manifest: Uint8Array;
  readonly files: readonly SnapshotFile[];
  /** The number of entries in them, replaced and deleted ones included. */
  readonly entries: number;
  /**
   * Reads a part of a file, both numbers in bytes; less at its end. The first and the last part are
   * given out only if the whole file is as it was written.
   *
   * @throws RangeError when the snapshot has no such file
   * @throws EngineFault when the file is damaged
   */
  read(name: string, offset: number, length: number): Promise<Uint8Array>;
  /** The snapshot's files can be removed when the engine does not need them any more. */
  release(): void;
}

/** A snapshot of another engine on its way. This engine shows its old contents meanwhile. */
export interface Receiving {
  /** Where the contents will be. */
  readonly position: Position;
  /** All files of the snapshot. */
  readonly files: readonly SnapshotFile[];
  /** The files that are not complete, and from which byte on they are needed. */
  readonly missing: readonly (SnapshotFile & { readonly from: number })[];
  /**
   * Takes the next part of a file, from `offset` on, in bytes.
   *
   * @throws RangeError when another part is needed
   * @throws EngineFault when the file is complete, and damaged. It is then needed again
   */
  write(name: string, offset: number, data: Uint8Array): Promise<void>;
  /**
   * Replaces the contents of the engine by the snapshot. Earlier views do not change.
   *
   * @throws RangeError when a file is missing
   */
  finish(): Promise<void>;
  /**
   * Instead of `finish`: makes the files durable, and changes nothing else.
   *
   * @returns a manifest for `Engine.restore` and `Engine.openAt`
   * @throws RangeError when a file is missing
   */
  keep(): Promise<Uint8Array>;
  /** Closes its files. What has arrived is kept, for the same snapshot. */
  close(): Promise<void>;
  /** Removes what has arrived, because the snapshot is not needed any more. */
  discard(): Promise<void>;
}
