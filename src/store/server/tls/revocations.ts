/** A file with revoked certificates (RFC 5280, section 5). As in etcd, only its serial numbers are used. */

import { readFileSync, statSync } from 'node:fs';
import { messageOf } from '../../../common/message-of.ts';

export class RevocationList {
  readonly #file: string;
  #seen = '';
  #serials: ReadonlySet<string> | Error = new Set();

  constructor(file: string) {
    this.#file = file;
  }

  /** The serial numbers that the file has now, as `serialOf` writes them, or why it cannot be used. */
  get serials(): ReadonlySet<string> | Error {
    try {
      const { ino, ctimeMs, size } = statSync(this.#file);
      const now = [ino, ctimeMs, size].join();
      if (now === this.#seen) return this.#serials;
      const contents = readFileSync(this.#file);
      this.#seen = now;
      this.#serials = serialsIn(contents);
    } catch (error) {
      const fault = new Error(`cannot use ${this.#file}: ${messageOf(error)}`);
      // A failure of the file system may pass while the file stays the same.
      if (!(error instanceof ListFault)) return fault;
      this.#serials = fault;
    }
    return this.#serials;
  }
}

/** The serial number of a certificate, from its hexadecimal digits. */
export const serialOf = (hex: string): string => hex.toLowerCase().replace(/(?<=^-?)0+(?=.)/, '');

class ListFault extends Error {
  override readonly message: string = 'it is not a complete revocation list, as DER or PEM';
}

const tags = { integer: 0x02, utcTime: 0x17, generalizedTime: 0x18, sequence: 0x30 } as const;

interface Value {
  readonly tag: number;
  readonly body: Buffer;
}

/** A PEM file may have the lists of several authorities. */
function serialsIn(contents: Buffer): Set<string> {
  const blocks = contents.toString('latin1').split('-----BEGIN X509 CRL-----').slice(1);
  const decoded = blocks.map((block) => Buffer.from(block.split('-', 1).join(), 'base64'));
  return new Set((blocks.length > 0 ? decoded : [contents]).flatMap(serialsOfList));
}

function serialsOfList(der: Buffer): string[] {
  const [signed] = partsOf(valueAt(der, 0));
  // The version is optional. The algorithm and the issuer follow, and then the time of issue.
  const [, , issued, ...rest] = partsOf(signed).filter(({ tag }) => tag !== tags.integer);
  if (issued?.tag !== tags.utcTime && issued?.tag !== tags.generalizedTime) throw new ListFault();
  const entries = rest.filter(({ tag }) => tag === tags.sequence).flatMap(partsOf);
  return entries.map((entry) => {
    const { tag, body } = valueAt(entry.body, 0);
    if (tag !== tags.integer || body.length === 0) throw new ListFault();
    return BigInt.asIntN(8 * body.length, BigInt(`0x${body.toString('hex')}`)).toString(16);
  });
}

function partsOf(sequence: Value | undefined): Value[] {
  if (sequence?.tag !== tags.sequence) throw new ListFault();
  const parts: Value[] = [];
  for (let at = 0; at < sequence.body.length; ) {
    const part = valueAt(sequence.body, at);
    parts.push(part);
    at = part.end;
  }
  return parts;
}

/** self-signed.ts describes the format. */
function valueAt(der: Buffer, at: number): Value & { readonly end: number } {
  const [tag = 0, first = 0] = [der[at], der[at + 1]];
  const start = at + 2 + (first < 128 ? 0 : first - 128);
  const digits = der.subarray(at + 2, start);
  const end = start + (first < 128 ? first : digits.reduce((sum, digit) => 256 * sum + digit, 0));
  if (end > der.length) throw new ListFault();
  return { tag, body: der.subarray(start, end), end };
}
