/** Codecs convert values to and from bytes. Keys are always strings. */

import { isUtf8 } from 'node:buffer';
import { isUint8Array } from 'node:util/types';
import { isPromise } from '../../common/options.ts';
import { describeArgument, type Signature, usageError, wrongTypeError } from './arguments.ts';
import { hasLoneSurrogate } from './byte-strings.ts';
import { fromJson, toJson } from './exact-json.ts';
import { signatures } from './signatures.ts';

/** Converts values to bytes and back. */
export interface Codec<Value> {
  /** Converts a value to the bytes to store. */
  encode(value: Value): Uint8Array;
  /** @throws Error if the bytes are not a valid encoding */
  decode(bytes: Uint8Array): Value;
}

/** Stores strings as UTF-8. Reading a value that is not UTF-8 throws a TypeError. */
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
  decode(bytes) {
    if (!isUtf8(bytes)) throw new TypeError('it is not valid UTF-8. Read it with the bytes codec');
    return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString();
  },
};

/** Stores raw bytes without conversion. */
export const bytes: Codec<Uint8Array> = { encode: (value) => value, decode: (value) => value };

/**
 * Stores plain data as JSON. A value that would change, such as a Date, makes the call throw. An integer that a number
 * would round is read as a bigint, and can be written back. Decoded values are not validated against `Value`.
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
    decode: (stored) => fromJson(text.decode(stored)),
  };
}

/** @throws TypeError if `codec` lacks `encode` or `decode` */
export function checkCodec<Value>(signature: Signature, codec: Codec<Value>): void {
  if (typeof codec?.encode === 'function' && typeof codec.decode === 'function') return;
  throw wrongTypeError(signature, 'the codec', 'text, json(), bytes or { encode, decode }', codec);
}
