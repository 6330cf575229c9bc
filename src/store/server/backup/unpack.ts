/** Opens a backup that may be compressed, or come through a pipe. */

import { closeSync, createReadStream, openSync, readSync, statSync, writeFileSync } from 'node:fs';
import { PassThrough, type Readable, type Transform } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { isatty } from 'node:tty';
import { createGunzip, createInflateRaw } from 'node:zlib';
import { DataError } from '../directory/data-error.ts';
import { checkFreeSpace } from './free-space.ts';
import { InvalidBackupError } from './invalid-backup-error.ts';
import type { OnProgress } from './restore-types.ts';
import { openUnlinked } from './temp-file.ts';

/**
 * Opens a backup, and returns a file descriptor. A piped or compressed backup is first unpacked to a temporary file.
 *
 * @param path `-` for the standard input
 * @param directory for temporary files
 * @throws DataError, or the file system's error
 */
export async function openUnpacked(
  path: string,
  directory: string,
  onProgress: OnProgress,
): Promise<number> {
  if (path === '-' && isatty(0))
    throw new DataError('cannot read the backup from "-": standard input is a terminal');
  // Pipes `input` through `decoder` into a temporary file, and closes the file that `input` reads.
  const spoolToTempFile = async (
    step: string,
    input: Readable,
    decoder: Transform,
  ): Promise<number> => {
    const copy = openUnlinked(directory);
    try {
      await pipeline(input, decoder, async (parts: AsyncIterable<Buffer>) => {
        for await (const part of parts) {
          onProgress(step, 0, 0);
          checkFreeSpace(directory, part.length);
          writeFileSync(copy, part);
        }
      });
      return copy;
    } catch (error) {
      closeSync(copy);
      const { code = '', message } = error as NodeJS.ErrnoException;
      if (!code.startsWith('Z_')) throw error;
      throw new InvalidBackupError(
        `${path} is damaged or truncated: ${message}`,
        'Use another backup',
      );
    }
  };
  let file: number;
  if (path !== '-' && statSync(path).isFile()) file = openSync(path, 'r');
  else {
    const input = path === '-' ? process.stdin : createReadStream(path);
    file = await spoolToTempFile('receiving the backup', input, new PassThrough());
  }
  const compression = compressionOf(headOf(file));
  if (compression === null) return file;
  const input = createReadStream('', { fd: file, start: compression.start });
  return spoolToTempFile('unpacking the backup', input, compression.decoder);
}

function headOf(file: number): Buffer {
  const head = Buffer.alloc(512);
  readSync(file, head, 0, head.length, 0);
  return head;
}

/** Recognizes gzip, and a zip archive whose first file is deflated, as k3s writes it. */
function compressionOf(
  head: Buffer,
): { readonly start: number; readonly decoder: Transform } | null {
  if (head.readUInt16BE() === 0x1f8b) return { start: 0, decoder: createGunzip() };
  const isEncrypted = (head.readUInt16LE(6) & 1) === 1;
  if (head.readUInt32BE() !== 0x504b0304 || isEncrypted || head.readUInt16LE(8) !== 8) return null;
  return { start: 30 + head.readUInt16LE(26) + head.readUInt16LE(28), decoder: createInflateRaw() };
}
