/**
 * Encodes commands and results as strings for logs and messages. Strings are immutable, so no code can modify a logged
 * command, and their size is known.
 *
 * The first letter is a type tag: `u` is followed by the bytes as UTF-8, `b` by the bytes in base64, `e` by the reason
 * why a result could not be encoded, and `n` by an internal command (internal-commands.ts). A command may be prefixed
 * with the machine version that it was written for: `3u"anna"`.
 */

import { isUtf8 } from 'node:buffer';
import { asBuffer } from '../../common/as-buffer.ts';
import type { SnapshotFormat } from '../../machine/encoded-snapshots.ts';

declare const brand: unique symbol;

/** A command or result, encoded as a string. Its first letter is a tag that identifies the encoding. */
export type Text = string & { readonly [brand]: 'Text' };

export function asText(bytes: Uint8Array): Text {
  const buffer = asBuffer(bytes);
  return (isUtf8(buffer) ? `u${buffer.toString()}` : `b${buffer.toString('base64')}`) as Text;
}

export function bytesOf(text: Text): Uint8Array {
  const start = tagOffset(text);
  return Buffer.from(text.slice(start + 1), text[start] === 'u' ? 'utf8' : 'base64');
}

/** Encodes the UTF-8 bytes of a well-formed string. */
export const stringAsText = (string: string): Text => `u${string}` as Text;

/** The payload as a string, or null if it is not UTF-8. */
export function stringOf(text: Text): string | null {
  const start = tagOffset(text);
  return text[start] === 'u' ? text.slice(start + 1) : null;
}

/** Encodes zero bytes. */
export const emptyText: Text = stringAsText('');

/** The length of `bytesOf(text)`. */
export function payloadBytes(text: Text): number {
  const start = tagOffset(text);
  return Buffer.byteLength(text.slice(start + 1), text[start] === 'u' ? 'utf8' : 'base64');
}

/** The offset of the type tag, which follows the optional version. */
function tagOffset(text: Text): number {
  let at = 0;
  while (text.charCodeAt(at) < 58) at++; // Skip the version's digits: 58 follows '9', and all tags are above it.
  return at;
}

/** Raises the machine version of a command, unless it is that high already. */
export function withVersionAtLeast(version: number, command: Text): Text {
  if (version === 0 || version <= versionOf(command)) return command;
  return `${version}${command.slice(tagOffset(command))}` as Text;
}

/** The machine version that a command was written for; 0 for none. */
export function versionOf(command: Text): number {
  const digits = tagOffset(command);
  return digits === 0 ? 0 : Number(command.slice(0, digits));
}

/** Creates the error placeholder for a result that cannot be encoded. */
export function errorText(message: string): Text {
  return `e${message}` as Text;
}

/** Returns the message of an error placeholder, or null for a normal result. */
export function encodingErrorOf(text: Text): string | null {
  return text.startsWith('e') ? text.slice(1) : null;
}

/** Converts a `Text` to UTF-8 bytes and back, without decoding its payload. */
export const textFormat: SnapshotFormat<Text> = {
  encode: (text) => Buffer.from(text),
  decode: (bytes) => parseText(asBuffer(bytes).toString()),
};

/** Nine digits and the type tag. */
const maxHeadLength = 10;

/**
 * The binary encoding for logs and messages: the version and type tag in ASCII, a zero byte, and the raw payload.
 */
export const textBytesFormat: SnapshotFormat<Text> = {
  encode(text) {
    const start = tagOffset(text) + 1;
    const encoding = text[start - 1] === 'b' ? 'base64' : 'utf8';
    const payload = text.slice(start);
    const bytes = Buffer.allocUnsafe(start + 1 + Buffer.byteLength(payload, encoding));
    for (let at = 0; at < start; at++) bytes[at] = text.charCodeAt(at);
    bytes[start] = 0;
    const end = start + 1 + bytes.write(payload, start + 1, encoding);
    return end === bytes.length ? bytes : bytes.subarray(0, end);
  },
  decode(data) {
    const bytes = asBuffer(data);
    let head = '';
    while (head.length <= maxHeadLength && bytes[head.length])
      head += String.fromCharCode(bytes[head.length] as number);
    const encoding = head.endsWith('b') ? 'base64' : 'utf8';
    parseText(bytes[head.length] === 0 ? head : null);
    return (head + bytes.toString(encoding, head.length + 1)) as Text;
  },
};

/** @throws TypeError if the value is not an encoded command or result */
export function parseText(value: unknown): Text {
  if (typeof value === 'string' && /^(\d{0,9}[ub]|[en])/.test(value)) return value as Text;
  throw new TypeError('invalid encoding of a command or result');
}

export function textBytes(text: Text): number {
  return Buffer.byteLength(text);
}

/** Returns the payload, truncated for use in an error message. */
export function previewText(text: Text): string {
  const start = tagOffset(text) + 1;
  return text.length <= 200 ? text.slice(start) : `${text.slice(start, 200)}…`;
}
