/**
 * The file system interface of a file store: one flat directory. node-disk.ts is the real implementation. The simulated
 * one loses, tears and corrupts writes as a real disk may.
 *
 * A write is not durable by itself. `persist` and `sync` make a file's contents durable, and `syncNames` (a directory
 * fsync) makes file creations, renames and removals durable. A crash may undo any change that has not been synced.
 *
 * Every failure is an Error with the file system's message. A failure must never look like a
 * success.
 */

import { systemCodeOf } from '../../common/system-remedy.ts';
import type { FileCorruption } from '../integrity/file-corruption.ts';

/** A flat directory that holds the files of a log store or storage engine. `nodeDisk` is the real implementation. */
export interface Disk {
  /** The path of the directory, for messages. */
  readonly path: string;
  /** Returns a file's full path for error messages. Needed only if some files are stored outside `path`. */
  pathOf?(name: string): string;
  /**
   * Creates the directory if necessary, and locks it for this process.
   *
   * @throws Error if another process holds the lock; the message names that process
   */
  acquire(): Promise<void>;
  /**
   * Verifies that this process still holds the directory lock, and repairs the lock file if that is safe. Optional.
   *
   * @returns the corruption that was repaired since the last call, or null
   * @throws Error when the directory does not belong to this process any more
   */
  checkLock?(): FileCorruption | null;
  /** Releases the lock. */
  release(): Promise<void>;
  /** The names of all files. */
  list(): Promise<readonly string[]>;
  /** Reads up to `length` bytes from `offset` on; fewer at the end of the file. Default: all. */
  read(name: string, offset?: number, length?: number): Promise<Uint8Array>;
  /** Opens a file for writing. Creates it if it does not exist. */
  open(name: string): Promise<DiskFile>;
  /** Opens a file for repeated reads. If this is not implemented, callers use `read`, which reopens the file. */
  openToRead?(name: string): Promise<ReadableFile>;
  /** Renames a file atomically, replacing any file that has the new name. */
  rename(from: string, to: string): Promise<void>;
  /** Creates a hard link. Optional. */
  link?(from: string, to: string): Promise<void>;
  /** Removes a file. Rejects when it does not exist. */
  remove(name: string): Promise<void>;
  /** Fsyncs the directory, which makes all file creations, renames and removals durable. */
  syncNames(): Promise<void>;
}

/** The read-only subset of `Disk`. These operations take no lock. */
export type ReadOnlyDisk = Pick<Disk, 'path' | 'pathOf' | 'list' | 'read'>;

/** The path of a file, for messages. */
export const pathIn = (disk: ReadOnlyDisk, name: string): string =>
  disk.pathOf?.(name) ?? `${disk.path}/${name}`;

/** Whether an error was caused by a full disk (ENOSPC: no space or inodes) or an exhausted quota (EDQUOT). */
export const isDiskFull = (error: unknown): boolean =>
  ['ENOSPC', 'EDQUOT'].includes(systemCodeOf(error) ?? '');

/** Removes a file that is no longer needed. It is no error if something else has removed it already. */
export async function removeIfPresent(disk: Disk, name: string): Promise<void> {
  try {
    await disk.remove(name);
  } catch (error) {
    if (systemCodeOf(error) !== 'ENOENT') throw error;
  }
}

/** Opens a file for repeated reads. Falls back to `disk.read` if the disk does not implement `openToRead`. */
export async function openToRead(disk: Disk, name: string): Promise<ReadableFile> {
  if (disk.openToRead !== undefined) return disk.openToRead(name);
  await disk.read(name, 0, 0);
  return { read: (offset, length) => disk.read(name, offset, length), close: async () => {} };
}

/** A file that is open for reading. */
export interface ReadableFile {
  /**
   * Reads `length` bytes at `offset`, or fewer at the end of the file. If the buffer `into` is given, it must be large
   * enough, and the result may be a view of it.
   */
  read(offset: number, length: number, into?: Uint8Array): Promise<Uint8Array>;
  /**
   * Reads `length` bytes at `offset` into `into`, synchronously, or returns null. The caller then falls back to `read`,
   * which reports any error. Optional.
   */
  readAtOnce?(offset: number, length: number, into: Uint8Array): Uint8Array | null;
  /** Closes the file. */
  close(): Promise<void>;
}

/** A file that is open for writing. Positions and sizes are in bytes. */
export interface DiskFile {
  /**
   * Writes all of `data` at `position`, makes it durable, and calls `done`, synchronously or later. Only
   * one call may be in progress, and `data` must not change until `done`.
   */
  persist(data: Uint8Array, position: number, done: (failure: Error | null) => void): void;
  /** Writes all of `data` at `position`. `sync` makes it durable. */
  write(data: Uint8Array, position: number): Promise<void>;
  /** Makes all earlier writes durable. */
  sync(): Promise<void>;
  /** Closes the file. Writes that were not made durable may be lost. */
  close(): Promise<void>;
}

/**
 * A large file is fsynced each time that this many bytes have been written to it. Flushes must stay small, because the
 * log's fsyncs stall while the disk flushes other data. (`bytes_per_sync` in RocksDB)
 */
export const bytesPerSync: number = 1024 * 1024;
