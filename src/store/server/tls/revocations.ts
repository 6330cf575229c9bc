/** A file with revoked certificates (RFC 5280, section 5). It may be replaced at any time. */

import { readFileSync } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import { AuxiliaryVolume, VolumeTimeoutError } from '../../../common/auxiliary-volume.ts';
import { messageOf } from '../../../common/message-of.ts';
import { type RevokedSerials, revokedIn } from '../../x509/index.ts';

export class RevocationList {
  readonly #volume: AuxiliaryVolume;
  #loadedStats = '';
  #serials: RevokedSerials | Error;

  constructor(file: string) {
    this.#volume = new AuxiliaryVolume(file);
    this.#serials = this.#parse(() => readFileSync(file));
  }

  /** The revoked serial numbers from the last read, or the error that makes the file unusable. */
  get serials(): RevokedSerials | Error {
    return this.#serials;
  }

  /**
   * Rereads the file if it has changed. If its volume hangs, keeps the last list, and resolves to the timeout error.
   */
  async refresh(): Promise<VolumeTimeoutError | null> {
    try {
      await this.#volume.call(() => this.#read());
    } catch (error) {
      if (error instanceof VolumeTimeoutError) return error;
      // Force a reread next time, because an I/O error may clear without a change to the file.
      this.#loadedStats = '';
      this.#serials = this.#errorOf(error);
    }
    return null;
  }

  async #read(): Promise<void> {
    const { ino, ctimeMs, size } = await stat(this.#volume.path);
    const currentStats = [ino, ctimeMs, size].join();
    if (currentStats === this.#loadedStats) return;
    const contents = await readFile(this.#volume.path);
    this.#loadedStats = currentStats;
    this.#serials = this.#parse(() => contents);
  }

  #parse(read: () => Buffer): RevokedSerials | Error {
    try {
      return revokedIn(read());
    } catch (error) {
      return this.#errorOf(error);
    }
  }

  #errorOf(cause: unknown): Error {
    return new Error(`cannot use ${this.#volume.path}: ${messageOf(cause)}`, { cause });
  }
}
