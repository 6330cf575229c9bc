/**
 * Reads DER, the format of certificates and revocation lists. A value is a tag, a length, and a body, which may be
 * further values. Each function throws `MalformedDerError` on unexpected input.
 */

export const tags = {
  boolean: 0x01,
  integer: 0x02,
  bits: 0x03,
  octets: 0x04,
  identifier: 0x06,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
} as const;

export interface DerValue {
  readonly tag: number;
  readonly body: Buffer;
  /** The whole encoding, including the tag and the length. */
  readonly whole: Buffer;
}

export class MalformedDerError extends Error {
  override readonly message: string = 'is malformed';
}

export function ensureWellFormed(isWellFormed: boolean): asserts isWellFormed {
  if (!isWellFormed) throw new MalformedDerError();
}

/** Parses the first DER value in a buffer. */
export function valueIn(der: Buffer): DerValue {
  const [tag = 0, first = 0] = [der[0], der[1]];
  // In DER's long form, used for lengths from 128, the first byte gives the number of length bytes that follow.
  const start = first < 128 ? 2 : 2 + first - 128;
  const digits = der.subarray(2, start);
  const length = first < 128 ? first : digits.reduce((sum, digit) => 256 * sum + digit, 0);
  const isShortest = first < 128 || (length >= 128 && digits[0] !== 0);
  ensureWellFormed(isShortest && tag % 32 !== 31 && start + length <= der.length);
  return { tag, body: der.subarray(start, start + length), whole: der.subarray(0, start + length) };
}

export function bodyOf(value: DerValue | undefined, tag: number): Buffer {
  ensureWellFormed(value?.tag === tag);
  return value.body;
}

export function partsOf(value: DerValue | undefined, tag: number = tags.sequence): DerValue[] {
  const parts: DerValue[] = [];
  for (let rest = bodyOf(value, tag); rest.length > 0;) {
    const part = valueIn(rest);
    parts.push(part);
    rest = rest.subarray(part.whole.length);
  }
  return parts;
}

/** Reads an optional field: removes and returns the first element of `parts` if it has the given tag. */
export const optional = (parts: DerValue[], tag: number): DerValue | undefined =>
  parts[0]?.tag === tag ? parts.shift() : undefined;

/** A value's encoding in hexadecimal, for comparisons and as a map key. */
export const hexOf = (value: DerValue | undefined): string => value?.whole.toString('hex') ?? '';

/** Reads a BOOLEAN. An absent value is false. */
export function isTrue(value: DerValue | undefined): boolean {
  ensureWellFormed(['', '010100', '0101ff'].includes(hexOf(value)));
  return value?.body[0] === 0xff;
}

export function integerOf(value: DerValue | undefined, tag: number = tags.integer): bigint {
  const body = bodyOf(value, tag);
  const hex = body.toString('hex');
  ensureWellFormed(hex !== '' && !/^(00[0-7]|ff[89a-f])/.test(hex));
  return BigInt.asIntN(8 * body.length, BigInt(`0x${hex}`));
}

/** Reads a BIT STRING. Its first bit is the highest bit of the first byte. */
export function bitsOf(value: DerValue | undefined): Buffer {
  const body = bodyOf(value, tags.bits);
  const [unused = 8] = body;
  const bytes = body.subarray(1);
  ensureWellFormed(unused < 8 && (bytes.at(-1) ?? 1) % 2 ** unused === 0);
  return bytes;
}

/**
 * An object identifier, such as 2.5.29.17.
 *
 * @param limit the exclusive upper bound of each component. Components above 2^53 are rounded
 */
export function identifierOf(value: DerValue | undefined, limit: number = 2 ** 31): string {
  const body = bodyOf(value, tags.identifier);
  const numbers: number[] = [];
  let number = 0;
  // Each byte holds seven bits of an OID component. The high bit is set if the component continues.
  for (const byte of body) {
    number = 128 * number + (byte % 128);
    ensureWellFormed(number < limit && (number > 0 || byte === 0));
    if (byte >= 128) continue;
    numbers.push(number);
    number = 0;
  }
  const [both, ...rest] = numbers;
  ensureWellFormed(both !== undefined && number === 0);
  const first = Math.min(Math.floor(both / 40), 2);
  return [first, both - 40 * first, ...rest].join('.');
}

/** Reads a time, in milliseconds since 1970. */
export function timeOf(value: DerValue | undefined): number {
  const isShort = value?.tag === tags.utcTime;
  const text = bodyOf(value, isShort ? tags.utcTime : tags.generalizedTime).toString('latin1');
  const century = isShort ? (text < '50' ? '20' : '19') : '';
  const pattern = /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)?(Z|[+-](?!0000)\d{4})$/;
  const [, year, month, day, hour, minute, second, zone] = pattern.exec(century + text) ?? [];
  const local = `${year}-${month}-${day}T${hour}:${minute}:${second ?? '00'}`;
  const ms = Date.parse(local + zone);
  // Check that the date survives a round trip, because `Date` accepts invalid days such as February 30.
  ensureWellFormed(!Number.isNaN(ms) && new Date(`${local}Z`).toISOString().startsWith(local));
  ensureWellFormed(isShort || second !== undefined);
  return ms;
}
