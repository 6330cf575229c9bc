/**
 * Formats for values: as JSON in UTF-8, or as plain bytes.
 *
 * The error messages of `encode` can become replicated state, so they must not change: see json-problem.ts.
 */

import { isUint8Array } from '../common/realm.ts';
import { type SnapshotFormat, withShortcuts } from './encoded-snapshots.ts';
import { type Json, parseJson } from './json.ts';
import { checkJsonValue } from './json-problem.ts';
import { applySuffix, copySuffix, Outline, snapshotSuffix } from './object-identity.ts';

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { fatal: true });

/**
 * A format that serializes values as UTF-8 JSON. `encode` throws a TypeError for values that JSON would silently
 * change, such as a Map, NaN or an undefined property. The error gives the path of the value and suggests a fix.
 * In a snapshot, an object that occurs in several places is restored as one object.
 *
 * @param parse checks and converts a value; if it throws, `decode` throws too
 */
export function jsonFormat<T>(parse: (value: Json) => T): SnapshotFormat<T> {
  const strings: StringFormat<T> = {
    encode(value) {
      // Most results are small, and need neither a search nor a suffix.
      if (typeof value === 'boolean' || (Number.isFinite(value) && value !== 0)) return `${value}`;
      const outline = new Outline();
      checkJsonValue(value, { outline });
      return withStringLimit(() => JSON.stringify(value) + copySuffix(outline));
    },
    decode(text) {
      const values: [Json] = [parseJson(text)];
      applySuffix(values, text);
      return parse(values[0]);
    },
  };
  const encode = (value: T): Uint8Array => {
    const outline = new Outline();
    checkJsonValue(value, { outline, isSnapshot: true });
    const suffix = [...snapshotSuffix(outline.containers, outline.negativeZeros)];
    return withStringLimit(() => encoder.encode(JSON.stringify(value) + suffix.join('')));
  };
  const decode = (data: Uint8Array): T => strings.decode(decodeString(data));
  stringFormats.set(encode, strings).set(decode, strings);
  return { encode, decode };
}

/** The form of `jsonFormat` for commands and results. It omits the conversion to UTF-8, and copies a shared object. */
export interface StringFormat<T> {
  encode(value: T): string;
  decode(text: string): T;
}

/** Keyed by function, because a program may copy a format and replace one of its functions. */
const stringFormats = new WeakMap<object, StringFormat<unknown>>();

/** The string form of a format from `jsonFormat`. Null for any other format. */
export function stringFormatOf<T>({ encode, decode }: SnapshotFormat<T>): StringFormat<T> | null {
  const strings = stringFormats.get(encode) as StringFormat<T> | undefined;
  return strings !== undefined && strings === stringFormats.get(decode) ? strings : null;
}

/** V8's maximum string length, in characters. Each character takes up to three bytes in UTF-8. */
const maxStringLength = 2 ** 29 - 24;

function decodeString(data: Uint8Array): string {
  // Above 2 GiB, Node.js silently decodes only part of the input.
  if (data.length > 3 * maxStringLength) throw tooLongError();
  return withStringLimit(() => decoder.decode(data));
}

/** @throws RangeError with a clear message when a string becomes too long */
function withStringLimit<T>(action: () => T): T {
  try {
    return action();
  } catch (error) {
    const { code, message } = error as { readonly code?: string; readonly message?: string };
    const isTooLong = code === 'ERR_STRING_TOO_LONG' || message === 'Invalid string length';
    throw isTooLong ? tooLongError(error) : error;
  }
}

function tooLongError(cause?: unknown): RangeError {
  const message =
    'its JSON is longer than 512 MiB, the maximum string length in Node.js; linesFormat writes a large ' +
    'value in parts, and bytesFormat takes bytes of any length';
  return new RangeError(message, { cause });
}

/** Copies bytes and preserves their class. `Buffer.prototype.slice` would return a view instead of a copy. */
const copyOf = (bytes: Uint8Array): Uint8Array => Uint8Array.prototype.slice.call(bytes);

/** A pass-through format for byte arrays. It copies them, so that a state machine never shares a mutable buffer. */
export const bytesFormat: SnapshotFormat<Uint8Array> = withShortcuts(
  {
    encode(value) {
      if (isUint8Array(value)) return copyOf(value);
      throw new TypeError('bytesFormat can only encode a Uint8Array');
    },
    decode: copyOf,
  },
  { isDivisible: true },
);
