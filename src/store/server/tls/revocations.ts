/** A file with revoked certificates (RFC 5280, section 5). It may be replaced at any time. */

import { readFileSync, statSync } from 'node:fs';
import { messageOf } from '../../../common/message-of.ts';
import { type Revoked, revokedIn } from '../../x509/index.ts';

export class RevocationList {
  readonly #file: string;
  #seen = '';
  #serials: Revoked | Error = new Map();

  constructor(file: string) {
    this.#file = file;
  }

  /** The serial numbers that the file has now, as in a `Certificate`, or why it cannot be used. */
  get serials(): Revoked | Error {
    try {
      const { ino, ctimeMs, size } = statSync(this.#file);
      const now = [ino, ctimeMs, size].join();
      if (now === this.#seen) return this.#serials;
      const contents = readFileSync(this.#file);
      this.#seen = now;
      this.#serials = this.#parse(contents);
      return this.#serials;
    } catch (error) {
      // A failure of the file system may pass while the file stays the same.
      return this.#fault(error);
    }
  }

  #parse(contents: Buffer): Revoked | Error {
    try {
      return revokedIn(contents);
    } catch (error) {
      return this.#fault(error);
    }
  }

  #fault(cause: unknown): Error {
    return new Error(`cannot use ${this.#file}: ${messageOf(cause)}`, { cause });
  }
}
