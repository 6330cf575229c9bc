/**
 * How versions are encoded in the storage engine. Numbers are in LEB128.
 *
 *     version   flags, created, modified, version, the lease if there is one (8 bytes), the value or its length
 *     change    flags, replaced revision, length of the key, the key, the hidden version if there is one
 *     value     0 and the bytes, or 1 and a block of LZ4
 */

import { type Cursor, leb128Bytes, readLeb128, writeLeb128 } from '../../../common/leb128.ts';
import type { KeyValue } from '../../mvcc/requests.ts';
import type { ChangeRecord, Version } from '../../mvcc/versions.ts';
import { compress, decompress, maxTextBytes } from './lz4.ts';

/** Writes and reads the values of a map. `key` is the one in the map. */
export interface RecordFormat<Value> {
  /** The most bytes that `write` needs. */
  bytesOf(value: Value): number;
  /** Returns how many bytes it has written. */
  write(bytes: Buffer, value: Value): number;
  decode(key: string, bytes: Uint8Array): Value;
}

const hasLease = 1;
const isApart = 2;
const isDeleted = 1;
const hasHidden = 2;
const isCompressed = 1;

export const newestFormat: RecordFormat<Version> = {
  bytesOf: versionBytes,
  write: writeVersion,
  decode: (key, bytes) => decodeVersion(key, asBuffer(bytes), 0),
};

/** Here, the key in the map is that of `oldKey`. */
export const oldFormat: RecordFormat<Version> = {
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
    at = writeLatin1(bytes, at, key);
    return hidden === undefined ? at : writeVersion(bytes, hidden, at);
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
    // A hidden version always has its value.
    return { key, replaced, isDeletion, hidden: decodeVersion(key, bytes, end) as KeyValue };
  },
};

/** Compression must save an eighth. Values above its limit would block the thread, and are mostly archives anyway. */
export const valueFormat: RecordFormat<string> = {
  bytesOf: ({ length }) => 1 + length,
  write(bytes, value) {
    const block = value.length <= maxTextBytes ? compress(value) : null;
    if (block === null || 8 * block.length > 7 * value.length) {
      bytes[0] = 0;
      return writeLatin1(bytes, 1, value);
    }
    bytes[0] = isCompressed;
    bytes.set(block, 1);
    return 1 + block.length;
  },
  decode: (_, bytes) =>
    bytes[0] === isCompressed
      ? decompress(bytes.subarray(1))
      : asBuffer(bytes).toString('latin1', 1),
};

function versionBytes({ value, createRevision, modRevision, version, lease }: Version): number {
  const numbers = leb128Bytes(createRevision) + leb128Bytes(modRevision) + leb128Bytes(version);
  const valueBytes = typeof value === 'number' ? leb128Bytes(value) : value.length;
  return 1 + numbers + (lease === 0n ? 0 : 8) + valueBytes;
}

function writeVersion(bytes: Buffer, kv: Version, start = 0): number {
  const { value, createRevision, modRevision, version, lease } = kv;
  bytes[start] = (lease === 0n ? 0 : hasLease) + (typeof value === 'number' ? isApart : 0);
  let at = writeLeb128(bytes, start + 1, createRevision);
  at = writeLeb128(bytes, at, modRevision);
  at = writeLeb128(bytes, at, version);
  if (lease !== 0n) at = bytes.writeBigInt64LE(lease, at);
  return typeof value === 'number' ? writeLeb128(bytes, at, value) : writeLatin1(bytes, at, value);
}

function decodeVersion(key: string, bytes: Buffer, start: number): Version {
  const reader = { bytes, at: start + 1 };
  const createRevision = readNumber(reader);
  const modRevision = readNumber(reader);
  const version = readNumber(reader);
  const flags = bytes[start] as number;
  const lease = flags & hasLease ? bytes.readBigInt64LE(reader.at) : 0n;
  if (flags & hasLease) reader.at += 8;
  const value = flags & isApart ? readNumber(reader) : bytes.toString('latin1', reader.at);
  return { key, value, createRevision, modRevision, version, lease };
}

const asBuffer = (bytes: Uint8Array): Buffer =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);

function readNumber(cursor: Cursor): number {
  const number = readLeb128(cursor);
  if (!Number.isFinite(number)) throw new Error('a stored record is cut off or damaged');
  return number;
}

/** Returns the position behind the text. For short texts, a loop is faster than the call into Node.js. */
export function writeLatin1(bytes: Buffer, start: number, text: string): number {
  if (text.length > 40) bytes.write(text, start, 'latin1');
  else for (let at = 0; at < text.length; at++) bytes[start + at] = text.charCodeAt(at);
  return start + text.length;
}
