/**
 * Checks, before a write is acknowledged, whether earlier writes to the file may be lost. This
 * happens if a process that the lock cannot exclude has taken the directory, or if the directory or
 * the file was deleted or replaced by a copy.
 *
 * A process that takes a directory first replaces the lock file, and then reads the log. So the
 * next owner sees every write that was durable while the lock was still held.
 */

import { join } from 'node:path';
import type { DirectoryLock } from './directory-lock.ts';
import { hasBytesAt } from './has-bytes-at.ts';
import { StoreRefusal } from './refusal.ts';

/** Enough to recognise the write: the last byte of a record is never 0, but missing data is. */
const maxEndBytes = 64;

export class WriteVerifier {
  readonly #directory: string;
  readonly #file: string;
  readonly #lock: () => DirectoryLock | null;
  /** The last bytes of the previous write. */
  #last: { readonly bytes: Buffer; readonly position: number } | null = null;

  /** @param lock returns null when the directory was not acquired */
  constructor(directory: string, name: string, lock: () => DirectoryLock | null) {
    this.#directory = directory;
    this.#file = join(directory, name);
    this.#lock = lock;
  }

  /**
   * Called when a write is durable.
   *
   * @throws StoreRefusal when the write must not be acknowledged
   */
  check(data: Uint8Array, position: number): void {
    this.#lock()?.check();
    const bytes = Buffer.from(data.subarray(-maxEndBytes));
    const written = { bytes, position: position + data.length - bytes.length };
    // The file may have been deleted before the first write.
    const last = this.#last ?? written;
    if (!hasBytesAt(this.#file, last.position, last.bytes)) {
      const what = 'data that this process wrote earlier is missing';
      const refusal = new StoreRefusal('replaced', this.#file, what, this.#directory);
      // This process still owns the directory, so the file has lost data.
      refusal.cause = new StoreRefusal('damaged', this.#file, what, this.#directory);
      throw refusal;
    }
    this.#last = written;
  }
}
