/** A file with revoked certificates (RFC 5280, section 5). It may be replaced at any time. */

import { readFileSync } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import { AuxiliaryVolume, Hanging } from '../../../common/auxiliary-volume.ts';
import { messageOf } from '../../../common/message-of.ts';
import { type Revoked, revokedIn } from '../../x509/index.ts';

export class RevocationList {
  readonly #volume: AuxiliaryVolume;
  #seen = '';
  #serials: Revoked | Error;

  constructor(file: string) {
    this.#volume = new AuxiliaryVolume(file);
    this.#serials = this.#parse(() => readFileSync(file));
  }

  /** The revoked serial numbers from the last read, or the error that makes the file unusable. */
  get serials(): Revoked | Error {
    return this.#serials;
  }

  /**
   * Rereads the file if it has changed. If its volume hangs, keeps the last list, and resolves to the timeout error.
   */
  async refresh(): Promise<Hanging | null> {
    try {
      await this.#volume.call(() => this.#read());
    } catch (error) {
      if (error instanceof Hanging) return error;
      // Force a reread next time, because an I/O error may clear without a change to the file.
      this.#seen = '';
      this.#serials = this.#fault(error);
    }
    return null;
  }

  async #read(): Promise<void> {
    const { ino, ctimeMs, size } = await stat(this.#volume.path);
    const now = [ino, ctimeMs, size].join();
    if (now === this.#seen) return;
    const contents = await readFile(this.#volume.path);
    this.#seen = now;
    this.#serials = this.#parse(() => contents);
  }

  #parse(read: () => Buffer): Revoked | Error {
    try {
      return revokedIn(read());
    } catch (error) {
      return this.#fault(error);
    }
  }

  #fault(cause: unknown): Error {
    return new Error(`cannot use ${this.#volume.path}: ${messageOf(cause)}`, { cause });
  }
}
