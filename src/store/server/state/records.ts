/**
 * How versions stand in the storage engine. Numbers are in LEB128.
 *
 *     version   flags, created, modified, version, the lease if there is one (8 bytes), the value
 *     change    flags, replaced revision, length of the key, the key, the hidden version if there is one
 */

import { type Cursor, leb128Bytes, readLeb128, writeLeb128 } from '../../../common/leb128.ts';
import type { KeyValue } from '../../mvcc/requests.ts';
import type { ChangeRecord } from '../../mvcc/versions.ts';

/** Writes and reads the values of a map. `key` is the one in the map. */
export interface RecordFormat<Value> {
  bytesOf(value: Value): number;
  /** @param bytes has the length that `bytesOf` has returned */
  write(bytes: Buffer, value: Value): void;
  decode(key: string, bytes: Uint8Array): Value;
}

const hasLease = 1;
const isDeleted = 1;
const hasHidden = 2;

export const newestFormat: RecordFormat<KeyValue> = {
  bytesOf: versionBytes,
  write: writeVersion,
  decode: (key, bytes) => decodeVersion(key, asBuffer(bytes), 0),
};

/** Here, the key in the map is that of `oldKey`. */
export const oldFormat: RecordFormat<KeyValue> = {
  bytesOf: versionBytes,
  write: writeVersion,
  decode: (at, bytes) => {
    const key = at.slice(0, -10);
    const plain = key.includes('\0') ? key.replaceAll('\0\xff', '\0') : key;
    return decodeVersion(plain, asBuffer(bytes), 0);
  },
};

export const changeFormat: RecordFormat<ChangeRecord> = {
  bytesOf({ key, replaced, hidden }) {
    const headBytes = 1 + leb128Bytes(replaced) + leb128Bytes(key.length);
    return headBytes + key.length + (hidden === undefined ? 0 : versionBytes(hidden));
  },
  write(bytes, { key, replaced, isDeletion, hidden }) {
    bytes[0] = (isDeletion ? isDeleted : 0) + (hidden === undefined ? 0 : hasHidden);
    let at = writeLeb128(bytes, 1, replaced);
    at = writeLeb128(bytes, at, key.length);
    writeLatin1(bytes, at, key);
    if (hidden !== undefined) writeVersion(bytes, hidden, at + key.length);
  },
  decode(_, given) {
    const bytes = asBuffer(given);
    const flags = bytes[0] as number;
    const reader = { bytes, at: 1 };
    const replaced = readNumber(reader);
    const length = readNumber(reader);
    const end = reader.at + length;
    const key = bytes.toString('latin1', reader.at, end);
    const isDeletion = (flags & isDeleted) !== 0;
    if ((flags & hasHidden) === 0) return { key, replaced, isDeletion };
    return { key, replaced, isDeletion, hidden: decodeVersion(key, bytes, end) };
  },
};

function versionBytes({ value, createRevision, modRevision, version, lease }: KeyValue): number {
  const numbers = leb128Bytes(createRevision) + leb128Bytes(modRevision) + leb128Bytes(version);
  return 1 + numbers + (lease === 0n ? 0 : 8) + value.length;
}

function writeVersion(bytes: Buffer, kv: KeyValue, start = 0): void {
  const { value, createRevision, modRevision, version, lease } = kv;
  bytes[start] = lease === 0n ? 0 : hasLease;
  let at = writeLeb128(bytes, start + 1, createRevision);
  at = writeLeb128(bytes, at, modRevision);
  at = writeLeb128(bytes, at, version);
  if (lease !== 0n) at = bytes.writeBigInt64LE(lease, at);
  writeLatin1(bytes, at, value);
}

function decodeVersion(key: string, bytes: Buffer, start: number): KeyValue {
  const reader = { bytes, at: start + 1 };
  const createRevision = readNumber(reader);
  const modRevision = readNumber(reader);
  const version = readNumber(reader);
  const isLeased = bytes[start] === hasLease;
  const lease = isLeased ? bytes.readBigInt64LE(reader.at) : 0n;
  const value = bytes.toString('latin1', reader.at + (isLeased ? 8 : 0));
  return { key, value, createRevision, modRevision, version, lease };
}

const asBuffer = (bytes: Uint8Array): Buffer =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);

function readNumber(cursor: Cursor): number {
  const number = readLeb128(cursor);
  if (!Number.isFinite(number)) throw new Error('a stored record is cut off or damaged');
  return number;
}

/** For short texts, a loop is faster than the call into Node.js. */
export function writeLatin1(bytes: Buffer, start: number, text: string): void {
  if (text.length > 40) bytes.write(text, start, 'latin1');
  else for (let at = 0; at < text.length; at++) bytes[start + at] = text.charCodeAt(at);
}
