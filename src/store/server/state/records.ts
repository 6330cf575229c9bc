/**
 * How versions are encoded in the storage engine. Numbers are in LEB128.
 *
 *     version   flags, created, modified, version, the lease if there is one (8 bytes), the value or its length
 *     change    flags, replaced revision, length of the key, the key, the hidden version if there is one
 *     value     0 and the bytes, or 1 and a block of LZ4
 */

import { asBuffer } from '../../../common/as-buffer.ts';
import { type Cursor, leb128Bytes, readLeb128, writeLeb128 } from '../../../common/leb128.ts';
import type { Bytes, KeyValue } from '../../mvcc/requests.ts';
import type { ChangeRecord, Version } from '../../mvcc/versions.ts';
import { compress, decompress, maxInputBytes } from './lz4.ts';
import { Scratch } from './scratch.ts';

/** Encodes and decodes the values of an `EngineMap`. `key` is given without the map's prefix. */
export interface RecordFormat<Value> {
  /** Encodes a value into a shared buffer, which the next `encode` call of any format overwrites. */
  encode(value: Value): Uint8Array;
  decode(key: string, bytes: Uint8Array): Value;
}

const hasLease = 1;
const hasSeparateValue = 2;
const isDeleted = 1;
const hasHidden = 2;
const isCompressed = 1;

const memory = new Scratch();

const emptyValue = new Uint8Array(0);

/** The format of a map that has keys but no values. */
export const keyFormat: RecordFormat<true> = { encode: () => emptyValue, decode: () => true };

export const newestFormat: RecordFormat<Version> = {
  encode: encodeVersion,
  decode: (key, bytes) => decodeVersion(key, asBuffer(bytes), 0),
};

/** The format of historical versions, whose map keys are built by `oldKey`. */
export const oldFormat: RecordFormat<Version> = {
  encode: encodeVersion,
  decode: (at, bytes) => {
    // Strip the key's two-byte delimiter and the eight-byte revision.
    const key = at.slice(0, -10);
    const plain = key.includes('\0') ? key.replaceAll('\0\xff', '\0') : key;
    return decodeVersion(plain, asBuffer(bytes), 0);
  },
};

export const changeFormat: RecordFormat<ChangeRecord> = {
  encode({ key, replaced, isDeletion, hidden }) {
    const headBytes = 1 + leb128Bytes(replaced) + leb128Bytes(key.length);
    const bytes = memory.take(headBytes + key.length + (hidden ? versionBytes(hidden) : 0));
    bytes[0] = (isDeletion ? isDeleted : 0) + (hidden === undefined ? 0 : hasHidden);
    let at = writeLeb128(bytes, 1, replaced);
    at = writeLeb128(bytes, at, key.length);
    at = writeLatin1(bytes, at, key);
    if (hidden !== undefined) writeVersion(bytes, hidden, at);
    return bytes;
  },
  decode(_, encoded) {
    const bytes = asBuffer(encoded);
    const flags = bytes[0] as number;
    const reader = { bytes, at: 1 };
    const replaced = readNumber(reader);
    const length = readNumber(reader);
    const end = reader.at + length;
    const key = bytes.toString('latin1', reader.at, end);
    const isDeletion = (flags & isDeleted) !== 0;
    if ((flags & hasHidden) === 0) return { key, replaced, isDeletion };
    // The cast is safe, because a key version embedded in a change record always has its value inline.
    return { key, replaced, isDeletion, hidden: decodeVersion(key, bytes, end) as KeyValue };
  },
};

/**
 * A value is stored compressed only if that saves an eighth. Values above the LZ4 input limit are stored raw:
 * compressing them would block the thread, and most are archives anyway.
 */
export const valueFormat: RecordFormat<Bytes> = {
  encode(value) {
    const block = value.length <= maxInputBytes ? compress(value) : null;
    const isWorthwhile = block !== null && 8 * block.length <= 7 * value.length;
    const bytes = memory.take(1 + (isWorthwhile ? block : value).length);
    bytes[0] = isWorthwhile ? isCompressed : 0;
    if (isWorthwhile) bytes.set(block, 1);
    else writeLatin1(bytes, 1, value);
    return bytes;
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

function encodeVersion(version: Version): Uint8Array {
  const bytes = memory.take(versionBytes(version));
  writeVersion(bytes, version, 0);
  return bytes;
}

function writeVersion(bytes: Buffer, kv: Version, start: number): number {
  const { value, createRevision, modRevision, version, lease } = kv;
  bytes[start] = (lease === 0n ? 0 : hasLease) + (typeof value === 'number' ? hasSeparateValue : 0);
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
  const value = flags & hasSeparateValue ? readNumber(reader) : bytes.toString('latin1', reader.at);
  return { key, value, createRevision, modRevision, version, lease };
}

function readNumber(cursor: Cursor): number {
  const number = readLeb128(cursor);
  if (!Number.isFinite(number)) throw new Error('a stored record is truncated or damaged');
  return number;
}

/** Writes a byte string, and returns the offset after it. For short strings, a loop is faster than a native call. */
export function writeLatin1(bytes: Buffer, start: number, text: Bytes): number {
  if (typeof text !== 'string') bytes.set(text, start);
  else if (text.length > 40) bytes.write(text, start, 'latin1');
  else for (let at = 0; at < text.length; at++) bytes[start + at] = text.charCodeAt(at);
  return start + text.length;
}
