/** How values become bytes. Keys are always texts. */

import { isMap, isSet, isUint8Array } from 'node:util/types';
import { isPromise } from '../../common/options.ts';
import { described, type Form, hasLoneSurrogate, misuse, notA } from './arguments.ts';
import { forms } from './forms.ts';

/** Converts values to bytes and back. */
export interface Codec<Value> {
  /** The bytes to store. */
  encode(value: Value): Uint8Array;
  /** @throws Error when the bytes are no such value */
  decode(bytes: Uint8Array): Value;
}

/** Values are texts. */
export const text: Codec<string> = {
  encode(value) {
    if (typeof value !== 'string') {
      if (isUint8Array(value)) return value;
      const advice = isPromise(value) ? '' : '. For other values, use the codec json()';
      throw new TypeError(`the codec text takes a string, and not ${described(value)}${advice}`);
    }
    const encoded = Buffer.from(value);
    if (encoded.length !== value.length && hasLoneSurrogate(value)) {
      throw new TypeError('the string has half a character, which only the codec json() can store');
    }
    return encoded;
  },
  decode: (bytes) => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString(),
};

/** Values are bytes. */
export const bytes: Codec<Uint8Array> = { encode: (value) => value, decode: (value) => value };

/**
 * Values are stored as JSON. It is not checked whether what was stored has the type.
 *
 * @throws TypeError when it gets an argument
 */
export function json<Value>(): Codec<Value> {
  // biome-ignore lint/complexity/noArguments: it shows an extra argument, which the type does not allow
  if (arguments[0] !== undefined) {
    throw misuse(forms.json, 'it takes no argument. Your own codec is { encode, decode }');
  }
  return {
    encode: (value) => Buffer.from(toJson(value)),
    decode: (stored) => JSON.parse(text.decode(stored)),
  };
}

/** @throws TypeError when JSON would lose the value */
function toJson(value: unknown): string {
  const written: string | undefined = JSON.stringify(value);
  if (written === undefined || (written === 'null' && typeof value === 'number'))
    throw noJson(value);
  if (!written.includes('{}')) return written;
  return JSON.stringify(value, (_, part: unknown) => {
    if (isPromise(part) || isMap(part) || isSet(part) || isOpaque(part)) throw noJson(part);
    return part;
  });
}

/** Whether JSON sees nothing of its content, as with an Error, a RegExp or a generator. */
const isOpaque = (part: unknown): boolean =>
  /Error|RegExp|ArrayBuffer|Generator|Iterator/.test(Object.prototype.toString.call(part)) &&
  Object.keys(part as object).length === 0;

const noJson = (value: unknown): TypeError => new TypeError(`JSON cannot hold ${described(value)}`);

/** @throws TypeError when it is no codec */
export function checkCodec<Value>(form: Form, codec: Codec<Value>): void {
  if (typeof codec?.encode === 'function' && typeof codec.decode === 'function') return;
  throw notA(form, 'the codec', 'text, json(), bytes or { encode, decode }', codec);
}

/** Texts as byte strings, which have one character for each byte. */
export const toByteString = (value: string): string => Buffer.from(value).toString('latin1');
export const fromByteString = (value: string): string => Buffer.from(value, 'latin1').toString();
