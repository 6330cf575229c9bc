/**
 * Reads text files that may be gzip-compressed, encoded in UTF-16, begin with a byte order mark, or use any line
 * endings. The format is detected from the content, not from the file name.
 */

import { isUtf8 } from 'node:buffer';
import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { StringDecoder } from 'node:string_decoder';
import { gunzipSync } from 'node:zlib';
import { messageOf } from './message-of.ts';

/** A file that cannot be read as text. The message names the file, the cause and the remedy. */
export class TextFileError extends Error {
  override readonly name: string = 'TextFileError';
}

/** The maximum file size, in bytes, so that the contents fit in a Node.js string. */
const maxBytes = 500 * 1024 * 1024;
const chunkBytes = 256 * 1024;

/**
 * Reads the whole text of a file. Lines end in `\n`, and there is no byte order mark.
 *
 * @throws TextFileError
 */
export function readTextFile(path: string): string {
  const parts: Buffer[] = [];
  let length = 0;
  for (const chunk of chunksOf(path)) {
    length += chunk.length;
    if (length > maxBytes) throw new TextFileError(`${path} is larger than ${maxBytes} bytes`);
    parts.push(Buffer.from(chunk));
  }
  return decodeText(Buffer.concat(parts, length), path);
}

/**
 * Reads a text file of any size in chunks, without normalizing line endings. A compressed or UTF-16 file is returned as
 * a single chunk, so it must fit in memory.
 *
 * @throws TextFileError
 */
export function* readTextChunks(path: string): Generator<string, void, undefined> {
  const decoder = new StringDecoder('utf8');
  let isFirst = true;
  for (const chunk of chunksOf(path)) {
    if (isFirst && !isPlain(chunk)) {
      yield readTextFile(path);
      return;
    }
    const text = decoder.write(chunk);
    yield isFirst ? stripBom(text) : text;
    isFirst = false;
  }
  yield decoder.end();
}

/** Reads a file in chunks. All chunks share one buffer, so each is valid only until the next is read. */
function* chunksOf(path: string): Generator<Buffer, void, undefined> {
  const chunk = Buffer.allocUnsafe(chunkBytes);
  const file = withPathInError(path, () => openSync(path, 'r'));
  try {
    if (fstatSync(file).isDirectory()) {
      throw new TextFileError(`${path} cannot be read: it is a directory`);
    }
    for (;;) {
      const bytes = withPathInError(path, () => readSync(file, chunk));
      if (bytes === 0) return;
      yield chunk.subarray(0, bytes);
    }
  } finally {
    closeSync(file);
  }
}

function withPathInError<T>(path: string, act: () => T): T {
  try {
    return act();
  } catch (error) {
    throw new TextFileError(`${path} cannot be read: ${messageOf(error)}`);
  }
}

/** The magic numbers of unsupported binary formats, each with its error message. */
const binaries: readonly (readonly [beginning: string, what: string])[] = [
  ['PK\x03\x04', 'is a zip archive: unpack it first'],
  ['7z\xbc\xaf\x27\x1c', 'is a 7-Zip archive: unpack it first'],
  ['BZh', 'is compressed with bzip2: unpack it first'],
  ['\xfd7zXZ\0', 'is compressed with xz: unpack it first'],
  ['\x28\xb5\x2f\xfd', 'is compressed with zstd: unpack it first'],
  ['JEPSEN', "is in Jepsen's binary format: use the history.edn beside it"],
];

const gzip = Buffer.of(0x1f, 0x8b);

function decodeText(bytes: Buffer, path: string): string {
  if (bytes.subarray(0, 2).equals(gzip)) return decodeText(unpack(bytes, path), path);
  const head = bytes.toString('latin1', 0, 8);
  const binary = binaries.find(([magic]) => head.startsWith(magic));
  if (binary !== undefined) throw new TextFileError(`${path} ${binary[1]}`);
  if (bytes.toString('latin1', 257, 262) === 'ustar') {
    throw new TextFileError(`${path} is a tar archive: unpack it first`);
  }
  const text = stripBom(decode(bytes, path));
  return text.includes('\r') ? text.replaceAll(/\r\n?/g, '\n') : text;
}

function unpack(bytes: Buffer, path: string): Buffer {
  try {
    return gunzipSync(bytes, { maxOutputLength: maxBytes });
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    throw new TextFileError(
      code === 'ERR_BUFFER_TOO_LARGE'
        ? `${path} is larger than ${maxBytes} bytes when decompressed`
        : `${path} is a corrupt gzip file: ${message}`,
    );
  }
}

function decode(bytes: Buffer, path: string): string {
  const encoding = encodingOf(bytes);
  if (encoding !== 'utf-8') {
    try {
      return new TextDecoder(encoding, { fatal: true }).decode(bytes);
    } catch {
      throw new TextFileError(
        `${path} appears to be ${encoding.toUpperCase()}, but is not valid in that encoding`,
      );
    }
  }
  if (bytes.includes(0)) throw new TextFileError(`${path} is not a text file`);
  if (isUtf8(bytes)) return bytes.toString('utf8');
  throw new TextFileError(
    `${path}:${firstNonUtf8Line(bytes)}: not in UTF-8; save the file as UTF-8`,
  );
}

function firstNonUtf8Line(bytes: Buffer): number {
  let line = 1;
  for (let start = 0; ; line++) {
    const end = bytes.indexOf(0x0a, start);
    if (end === -1 || !isUtf8(bytes.subarray(start, end))) return line;
    start = end + 1;
  }
}

type Encoding = 'utf-8' | 'utf-16le' | 'utf-16be';

/**
 * Detects the text encoding from the byte order mark. Without one, detects UTF-16 by the zero byte in each ASCII
 * character.
 */
function encodingOf(bytes: Buffer): Encoding {
  const [first = 1, second = 1, third = 1, fourth = 1] = bytes;
  if (first === 0xff && second === 0xfe) return 'utf-16le';
  if (first === 0xfe && second === 0xff) return 'utf-16be';
  if (first !== 0 && second === 0 && third !== 0 && fourth === 0) return 'utf-16le';
  if (first === 0 && second !== 0 && third === 0 && fourth !== 0) return 'utf-16be';
  return 'utf-8';
}

/** Whether a file's first bytes indicate uncompressed UTF-8, which can be decoded chunk by chunk. */
function isPlain(head: Buffer): boolean {
  return !head.subarray(0, 2).equals(gzip) && encodingOf(head) === 'utf-8';
}

function stripBom(text: string): string {
  return text.startsWith('\uFEFF') ? text.slice(1) : text;
}
