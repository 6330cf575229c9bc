/** How values become bytes. Keys are always texts. */

/** Converts values to bytes and back. */
export interface Codec<Value> {
  /** The bytes to store. */
  encode(value: Value): Uint8Array;
  /** @throws Error when the bytes are no such value */
  decode(bytes: Uint8Array): Value;
}

/** Values are texts. */
export const text: Codec<string> = {
  encode: (value) => Buffer.from(value),
  decode: (bytes) => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString(),
};

/** Values are bytes. */
export const bytes: Codec<Uint8Array> = { encode: (value) => value, decode: (value) => value };

/** Values are stored as JSON. It is not checked whether what was stored has the type. */
export function json<Value>(): Codec<Value> {
  return {
    encode: (value) => text.encode(JSON.stringify(value)),
    decode: (stored) => JSON.parse(text.decode(stored)),
  };
}

/** Texts as byte strings, which have one character for each byte. */
export const toByteString = (value: string): string => Buffer.from(value).toString('latin1');
export const fromByteString = (value: string): string => Buffer.from(value, 'latin1').toString();
