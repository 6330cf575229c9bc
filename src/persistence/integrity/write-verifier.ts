/**
 * Verifies, before each write is acknowledged, that earlier writes to the file have not been lost. They can be lost if
 * a process on another host has taken over the directory, or if the directory or file was deleted or replaced by a
 * copy.
 *
 * A process that takes over a directory replaces the lock file before it reads the log. So the
 * next owner sees every write that was durable while this process still held the lock.
 */

import { join } from 'node:path';
import type { DirectoryLock } from '../disk/directory-lock.ts';
import { StoreRefusal } from '../refusal.ts';
import { hasBytesAt } from './has-bytes-at.ts';

/**
 * How many trailing bytes of the previous write are compared. A few suffice, because a record never ends in a zero
 * byte, whereas lost data reads as zeros.
 */
const maxEndBytes = 64;

export class WriteVerifier {
  readonly #directory: string;
  readonly #file: string;
  readonly #lock: () => DirectoryLock | null;
  /** The last bytes of the previous write. */
  #last: { readonly bytes: Buffer; readonly position: number } | null = null;

  /** @param lock returns the directory's lock, or null if the directory is not locked */
  constructor(directory: string, name: string, lock: () => DirectoryLock | null) {
    this.#directory = directory;
    this.#file = join(directory, name);
    this.#lock = lock;
  }

  /**
   * Checks that the lock is still held and the previous write is still in the file. Call it after each durable write.
   *
   * @throws StoreRefusal when the write must not be acknowledged
   */
  check(data: Uint8Array, position: number): void {
    this.#lock()?.checkIfChanged();
    const bytes = Buffer.from(data.subarray(-maxEndBytes));
    const written = { bytes, position: position + data.length - bytes.length };
    // With no previous write, check the current one, because the file may have been deleted since it was opened.
    const last = this.#last ?? written;
    if (!hasBytesAt(this.#file, last.position, last.bytes)) {
      const what = 'data that this process wrote earlier is missing';
      const refusal = new StoreRefusal('replaced', this.#file, what, this.#directory);
      // The lock is still ours, so no other process took the directory. Also report the missing data as corruption.
      refusal.cause = new StoreRefusal('damaged', this.#file, what, this.#directory);
      throw refusal;
    }
    this.#last = written;
  }
}
