/**
 * Temporary files for external sorts. Each is created on its first write and unlinked immediately, so the OS frees its
 * space however the process exits.
 */

import { randomBytes } from 'node:crypto';
import { closeSync, openSync, readSync, unlinkSync, writeSync } from 'node:fs';
import { type FileHandle, open, unlink } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf } from '../../../common/message-of.ts';
import type { TempFile } from './external-sort.ts';
import {
  type AvailableSpace,
  checkFits,
  checkFreeSpace,
  spaceCheckIntervalBytes,
} from './free-space.ts';

const newTempPath = (directory: string): string =>
  join(directory, `sorting-${randomBytes(8).toString('hex')}`);

/** Creates an unlinked temporary file, and returns its descriptor. */
export function openUnlinked(directory: string): number {
  const path = newTempPath(directory);
  const file = openSync(path, 'wx+', 0o600);
  unlinkSync(path);
  return file;
}

const truncatedMessage = 'a temporary file is shorter than what was written to it';

/**
 * Creates a temporary file with blocking I/O, for a process that has nothing else to do while it waits for the disk.
 * Writes throw `InsufficientSpaceError` if the disk is nearly full.
 */
export function blockingTempFile(directory: string): TempFile {
  let file = -1;
  return {
    write(bytes, offset) {
      checkFreeSpace(directory, bytes.length);
      if (file < 0) file = openUnlinked(directory);
      for (let at = 0; at < bytes.length;) {
        at += writeSync(file, bytes, at, bytes.length - at, offset + at);
      }
    },
    read(offset, length) {
      const bytes = Buffer.allocUnsafe(length);
      if (readSync(file, bytes, 0, length, offset) < length) throw new Error(truncatedMessage);
      return bytes;
    },
    close() {
      if (file >= 0) closeSync(file);
      file = -1;
    },
  };
}

/** Thrown when a member cannot write a temporary file. */
export class TempFileError extends Error {
  override readonly name: string = 'TempFileError';
}

/**
 * Creates a temporary file with asynchronous I/O, for use in a running member. Writes throw `TempFileError` if they
 * fail, or would fill up the disk.
 */
export function asyncTempFile(directory: string, availableSpace: AvailableSpace): TempFile {
  let file: FileHandle | null = null;
  let checkedUntil = 0;
  const write = async (bytes: Buffer, offset: number): Promise<void> => {
    if (offset + bytes.length > checkedUntil) {
      const stepBytes = Math.max(spaceCheckIntervalBytes, bytes.length);
      checkFits(directory, stepBytes, await availableSpace(directory));
      checkedUntil = offset + stepBytes;
    }
    if (file === null) {
      const path = newTempPath(directory);
      file = await open(path, 'wx+', 0o600);
      await unlink(path);
    }
    for (let at = 0; at < bytes.length;) {
      at += (await file.write(bytes, at, bytes.length - at, offset + at)).bytesWritten;
    }
  };
  return {
    write: (bytes, offset) =>
      write(bytes, offset).catch((error: unknown) => {
        throw new TempFileError(
          `cannot write a temporary file in ${directory}: ${messageOf(error)}`,
          { cause: error },
        );
      }),
    async read(offset, length) {
      const bytes = Buffer.allocUnsafe(length);
      if ((await file?.read(bytes, 0, length, offset))?.bytesRead !== length)
        throw new Error(truncatedMessage);
      return bytes;
    },
    close: async () => file?.close(),
  };
}
