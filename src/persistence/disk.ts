/**
 * The file system interface of a file store: one flat directory. node-disk.ts is the real implementation. The simulated
 * one loses, tears and corrupts writes as a real disk may.
 *
 * A write is not durable by itself. `persist` and `sync` make the contents of a file durable, and
 * `syncNames` makes created, renamed and removed names durable. Until then, a crash may undo any
 * part of it.
 *
 * Every failure is an Error with the file system's message. A failure must never look like a
 * success.
 */

import { systemCodeOf } from '../common/system-remedy.ts';
import type { FileDamage } from './file-damage.ts';

/** One flat directory, in which a file store or an engine keeps its files. `nodeDisk` gives a real one. */
export interface Disk {
  /** The path of the directory, for messages. */
  readonly path: string;
  /** The path of a file that may lie in another directory, for messages. Optional. */
  pathOf?(name: string): string;
  /** Whether writes need no sync. A store then does not wait to group them. Default: false. */
  readonly neverSyncs?: boolean;
  /**
   * Creates the directory if necessary, and locks it for this process.
   *
   * @throws Error naming the process that holds it
   */
  acquire(): Promise<void>;
  /**
   * Checks the lock, and repairs it if that is safe. Optional.
   *
   * @returns the corruption that was repaired since the last call, or null
   * @throws Error when the directory does not belong to this process any more
   */
  checkLock?(): FileDamage | null;
  /** Releases the lock. */
  release(): Promise<void>;
  /** The names of all files. */
  list(): Promise<readonly string[]>;
  /** Reads up to `length` bytes from `offset` on; fewer at the end of the file. Default: all. */
  read(name: string, offset?: number, length?: number): Promise<Uint8Array>;
  /** Opens a file for writing. Creates it if it does not exist. */
  open(name: string): Promise<DiskFile>;
  /** Opens a file that is read often. Optional: `read` opens it each time. */
  openToRead?(name: string): Promise<ReadableFile>;
  /** Renames a file in one step. Replaces any file that had the new name. */
  rename(from: string, to: string): Promise<void>;
  /** Creates a hard link. Optional. */
  link?(from: string, to: string): Promise<void>;
  /** Removes a file. Rejects when it does not exist. */
  remove(name: string): Promise<void>;
  /** Fsyncs the directory, which makes all file creations, renames and removals durable. */
  syncNames(): Promise<void>;
}

/** The read-only subset of `Disk`. These operations take no lock. */
export type DiskReading = Pick<Disk, 'path' | 'pathOf' | 'list' | 'read'>;

/** The path of a file, for messages. */
export const pathIn = (disk: DiskReading, name: string): string =>
  disk.pathOf?.(name) ?? `${disk.path}/${name}`;

/** Whether lack of space or of inodes has caused an error. EDQUOT: the quota of the user or the directory is used up. */
export const isDiskFull = (error: unknown): boolean =>
  ['ENOSPC', 'EDQUOT'].includes(systemCodeOf(error) ?? '');

/** Opens a file for many reads, also on a disk that can only read by name. */
export async function openToRead(disk: Disk, name: string): Promise<ReadableFile> {
  if (disk.openToRead !== undefined) return disk.openToRead(name);
  await disk.read(name, 0, 0);
  return { read: (offset, length) => disk.read(name, offset, length), close: async () => {} };
}

/** A file that is open for reading. */
export interface ReadableFile {
  /**
   * Reads `length` bytes from `offset` on; fewer at the end of the file. The result may be a part of
   * `into`, which has room for them.
   */
  read(offset: number, length: number, into?: Uint8Array): Promise<Uint8Array>;
  /**
   * Reads synchronously into `into`, or returns null. The caller then falls back to `read`, which reports any error.
   * Optional.
   */
  readAtOnce?(offset: number, length: number, into: Uint8Array): Uint8Array | null;
  /** Closes the file. */
  close(): Promise<void>;
}

/** A file that is open for writing. Positions and sizes are in bytes. */
export interface DiskFile {
  /**
   * Writes all of `data` at `position`, makes it durable, and calls `done`, at once or later. Only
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
 * Large files are synced every this many bytes, because the log's fsyncs stall while the disk flushes other data.
 * (`bytes_per_sync` in RocksDB)
 */
export const bytesPerSync: number = 1024 * 1024;
