/** Converts between etcd's key-value pairs and the decoded entries that the client returns. */

import { isAnyArrayBuffer, isUint8Array } from 'node:util/types';
import { messageOf } from '../../common/message-of.ts';
import type { KeyValue } from '../api/kv.ts';
import { describeArgument } from './arguments.ts';
import { fromByteString } from './byte-strings.ts';
import { type Codec, text } from './codecs.ts';

/** A key with its value and revisions (etcd's `KeyValue`). */
export interface Entry<Value> {
  readonly key: string;
  readonly value: Value;
  /** The revision that created the key. */
  readonly createRevision: number;
  /** The revision of the last put. */
  readonly modRevision: number;
  /** The number of puts since the key was created. */
  readonly version: number;
}

export function toEntry<Value>(codec: Codec<Value>, kv: KeyValue): Entry<Value> {
  const { key, createRevision, modRevision, version } = kv;
  const value = fromStored(codec, kv);
  return { key: fromByteString(key), value, createRevision, modRevision, version };
}

/** Decodes a stored value. @throws the codec's error, with the key added to the message */
export function fromStored<Value>(
  codec: Codec<Value>,
  { key, value }: Pick<KeyValue, 'key' | 'value'>,
): Value {
  try {
    return codec.decode(Buffer.from(value, 'latin1'));
  } catch (error) {
    throw withContext(error, `cannot decode the value of ${quoted(key)}`);
  }
}

/**
 * Encodes a value as a byte string for a request.
 *
 * @param key a byte string
 * @throws whatever the codec throws, with the key in its message
 */
export function toStored<Value>(codec: Codec<Value>, key: string, value: Value): string {
  try {
    return Buffer.from(bytesOf(codec.encode(value))).toString('latin1');
  } catch (error) {
    throw withContext(error, `cannot encode the value for ${quoted(key)}`);
  }
}

/** Converts a codec's output to bytes. Strings, ArrayBuffers and arrays of bytes are accepted too. */
function bytesOf(encoded: unknown): Uint8Array {
  if (isUint8Array(encoded)) return encoded;
  if (typeof encoded === 'string') return text.encode(encoded);
  if (isAnyArrayBuffer(encoded)) return new Uint8Array(encoded);
  const isByte = (item: number): boolean => item === (item & 0xff);
  if (Array.isArray(encoded) && encoded.every(isByte)) return Uint8Array.from(encoded);
  throw new TypeError(`the codec must return a Uint8Array, got ${describeArgument(encoded)}`);
}

const quoted = (key: string): string => JSON.stringify(fromByteString(key));

/**
 * Adds `context` to the start of the error's message. The error is modified rather than wrapped, because applications
 * catch codec errors by their class.
 */
export function withContext(error: unknown, context: string): unknown {
  const reason = messageOf(error);
  const message = `${context}: ${reason}`;
  if (typeof error !== 'object' || error === null) return new TypeError(message, { cause: error });
  const stack = String((error as Error).stack).replace(reason, () => message);
  for (const [name, value] of Object.entries({ message, stack })) {
    Reflect.defineProperty(error, name, { value, configurable: true, writable: true });
  }
  return error;
}
