/** A file with revoked certificates (RFC 5280, section 5). As in etcd, only its serial numbers are used. */

import { readFileSync, statSync } from 'node:fs';
import { messageOf } from '../../../common/message-of.ts';
import { revokedIn } from '../../x509/index.ts';

export class RevocationList {
  readonly #file: string;
  #seen = '';
  #serials: ReadonlySet<string> | Error = new Set();

  constructor(file: string) {
    this.#file = file;
  }

  /** The serial numbers that the file has now, as in a `Certificate`, or why it cannot be used. */
  get serials(): ReadonlySet<string> | Error {
    try {
      const { ino, ctimeMs, size } = statSync(this.#file);
      const now = [ino, ctimeMs, size].join();
      if (now === this.#seen) return this.#serials;
      const contents = readFileSync(this.#file);
      this.#seen = now;
      this.#serials =
        revokedIn(contents) ?? this.#fault('it is not a complete revocation list, as DER or PEM');
      return this.#serials;
    } catch (error) {
      // A failure of the file system may pass while the file stays the same.
      return this.#fault(messageOf(error));
    }
  }

  #fault(cause: string): Error {
    return new Error(`cannot use ${this.#file}: ${cause}`);
  }
}
