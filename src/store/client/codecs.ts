/** Codecs convert values to and from bytes. Keys are always strings. */

import { isMap, isSet, isUint8Array } from 'node:util/types';
import { isPromise } from '../../common/options.ts';
import {
  describeArgument,
  hasLoneSurrogate,
  type Signature,
  usageError,
  wrongTypeError,
} from './arguments.ts';
import { signatures } from './signatures.ts';

/** Converts values to bytes and back. */
export interface Codec<Value> {
  /** Converts a value to the bytes to store. */
  encode(value: Value): Uint8Array;
  /** @throws Error if the bytes are not a valid encoding */
  decode(bytes: Uint8Array): Value;
}

/** Stores strings as UTF-8. */
export const text: Codec<string> = {
  encode(value) {
    if (typeof value !== 'string') {
      if (isUint8Array(value)) return value;
      const advice = isPromise(value) ? '' : '. For other values, use the json() codec';
      throw new TypeError(
        `the text codec expects a string, got ${describeArgument(value)}${advice}`,
      );
    }
    const encoded = Buffer.from(value);
    if (encoded.length !== value.length && hasLoneSurrogate(value)) {
      throw new TypeError(
        'the string contains a lone surrogate, which only the json() codec can store',
      );
    }
    return encoded;
  },
  decode: (bytes) => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString(),
};

/** Stores raw bytes without conversion. */
export const bytes: Codec<Uint8Array> = { encode: (value) => value, decode: (value) => value };

/**
 * Stores values as JSON. Decoded values are not validated against `Value`.
 *
 * @throws TypeError if it is called with an argument
 */
export function json<Value>(): Codec<Value> {
  // biome-ignore lint/complexity/noArguments: detects an extra argument, which the type does not allow
  if (arguments[0] !== undefined) {
    throw usageError(
      signatures.json,
      'this function takes no argument. A custom codec is { encode, decode }',
    );
  }
  return {
    encode: (value) => Buffer.from(toJson(value)),
    decode: (stored) => JSON.parse(text.decode(stored)),
  };
}

/** Serializes a value as JSON. @throws TypeError if JSON cannot represent the value, such as a Map */
function toJson(value: unknown): string {
  const serialized: string | undefined = JSON.stringify(value);
  if (serialized === undefined || (serialized === 'null' && typeof value === 'number'))
    throw notJsonError(value);
  if (!serialized.includes('{}')) return serialized;
  return JSON.stringify(value, (_, part: unknown) => {
    if (isPromise(part) || isMap(part) || isSet(part) || isOpaque(part)) throw notJsonError(part);
    return part;
  });
}

/** Whether `JSON.stringify` would drop all of the value's content, as for an Error, a RegExp or a generator. */
const isOpaque = (part: unknown): boolean =>
  /Error|RegExp|ArrayBuffer|Generator|Iterator/.test(Object.prototype.toString.call(part)) &&
  Object.keys(part as object).length === 0;

const notJsonError = (value: unknown): TypeError =>
  new TypeError(`JSON cannot represent ${describeArgument(value)}`);

/** @throws TypeError if `codec` lacks `encode` or `decode` */
export function checkCodec<Value>(signature: Signature, codec: Codec<Value>): void {
  if (typeof codec?.encode === 'function' && typeof codec.decode === 'function') return;
  throw wrongTypeError(signature, 'the codec', 'text, json(), bytes or { encode, decode }', codec);
}

/** Converts a string to its UTF-8 byte string, which has one character per byte. */
export const toByteString = (value: string): string => Buffer.from(value).toString('latin1');
export const fromByteString = (value: string): string => Buffer.from(value, 'latin1').toString();
