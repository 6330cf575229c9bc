/** Reads UTF-8 text files, which may begin with a byte order mark. A file whose name ends in `.gz` is decompressed. */

import { closeSync, openSync, readFileSync, readSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { messageOf } from './message-of.ts';

/** A file that cannot be read as text. The message names the file and the cause. */
export class TextFileError extends Error {
  override readonly name: string = 'TextFileError';
}

/** The maximum size of a text that is held in memory, in bytes, so that it fits in a Node.js string. */
const maxBytes = 500 * 1024 * 1024;
const chunkBytes = 256 * 1024;

/**
 * Reads the whole text of a file. Lines end in `\n`, and there is no byte order mark.
 *
 * @throws TextFileError
 */
export function readTextFile(path: string): string {
  let text = '';
  for (const chunk of decode(path, true)) {
    if (text.length + chunk.length > maxBytes)
      throw new TextFileError(`${path} is larger than ${maxBytes} bytes`);
    text += chunk;
  }
  return text.replaceAll(/\r\n?/g, '\n');
}

/**
 * Reads a text file of any size in chunks, without normalizing line endings. A compressed file must fit in memory. An
 * incomplete last character is dropped, because the file's writer may have been killed.
 *
 * @throws TextFileError
 */
export const readTextChunks = (path: string): Iterable<string> => decode(path, false);

function* decode(path: string, mustBeComplete: boolean): Generator<string, void, undefined> {
  const decoder = new TextDecoder('utf-8', { fatal: true });
  const notText = `${path} is not UTF-8 text: unpack it, or save it as UTF-8`;
  try {
    for (const bytes of path.toLowerCase().endsWith('.gz') ? [gunzip(path)] : chunksOf(path)) {
      // Zero bytes are valid UTF-8, but they are the mark of UTF-16 and of binary files.
      if (bytes.includes(0)) throw new TextFileError(notText);
      yield decoder.decode(bytes, { stream: true });
    }
    if (mustBeComplete) decoder.decode();
  } catch (error) {
    if (error instanceof TextFileError) throw error;
    const isInvalid = (error as NodeJS.ErrnoException).code === 'ERR_ENCODING_INVALID_ENCODED_DATA';
    throw new TextFileError(isInvalid ? notText : `${path} cannot be read: ${messageOf(error)}`);
  }
}

const gunzip = (path: string): Buffer =>
  gunzipSync(readFileSync(path), { maxOutputLength: maxBytes });

/** All chunks share one buffer, so each is valid only until the next is read. */
function* chunksOf(path: string): Generator<Buffer, void, undefined> {
  const chunk = Buffer.allocUnsafe(chunkBytes);
  const file = openSync(path, 'r');
  try {
    for (let bytes = readSync(file, chunk); bytes > 0; bytes = readSync(file, chunk))
      yield chunk.subarray(0, bytes);
  } finally {
    closeSync(file);
  }
}
