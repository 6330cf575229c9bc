/** Reads a backup after verifying its length and checksum. */

import { createHash } from 'node:crypto';
import { messageOf } from '../../common/message-of.ts';
import type { Host, InputFile } from '../host.ts';
import {
  BackupError,
  type BackupHeader,
  chunkBytes,
  hashBytes,
  maxHeaderBytes,
  parseHeader,
  parseLength,
  trailerBytes,
  truncatedMessage,
} from './backup-format.ts';

export interface OpenBackup {
  readonly header: BackupHeader;
  /** The SHA-256 at the end of the file. */
  readonly hash: Buffer;
  /** The length of the snapshot. */
  readonly bytes: number;
  /** Reads the snapshot in chunks. */
  readonly chunks: () => AsyncIterable<Uint8Array>;
}

/**
 * Opens a backup for `use`, and closes it afterwards.
 *
 * @throws Error which names the file and says what is wrong with it
 */
export async function readBackup<Result>(
  host: Host,
  path: string,
  use: (backup: OpenBackup) => Promise<Result>,
): Promise<Result> {
  let file: InputFile | null = null;
  try {
    file = await host.openFile(path).catch(throwReadError);
    return await use(await verifyBackup(file));
  } catch (error) {
    if (!(error instanceof BackupError)) throw error;
    throw new Error(`the backup ${path} ${error.message}`, { cause: error.cause });
  } finally {
    await file?.close();
  }
}

function throwReadError(error: unknown): never {
  throw new BackupError(`cannot be read: ${messageOf(error)}`, { cause: error });
}

async function verifyBackup(file: InputFile): Promise<OpenBackup> {
  const { size } = await file.stat();
  const head = parseHeader(await read(file, 0, Math.min(size, maxHeaderBytes)));
  const end = size - trailerBytes;
  const length = end < 0 ? -1 : parseLength(await read(file, end, 8));
  if (end < 0 || (head !== null && head.bytes + length !== end)) {
    throw new BackupError(truncatedMessage);
  }
  const hash = createHash('sha256');
  for await (const chunk of readChunks(file, 0, size - hashBytes)) hash.update(chunk);
  const stored = await read(file, size - hashBytes, hashBytes);
  if (head === null || !hash.digest().equals(stored)) {
    throw new BackupError('is damaged: SHA-256 checksum mismatch. Use another backup');
  }
  return {
    header: head.header,
    hash: stored,
    bytes: length,
    chunks: () => readChunks(file, head.bytes, end),
  };
}

async function* readChunks(file: InputFile, from: number, to: number): AsyncIterable<Uint8Array> {
  for (let at = from; at < to; at += chunkBytes) {
    yield await read(file, at, Math.min(chunkBytes, to - at));
  }
}

async function read(file: InputFile, position: number, bytes: number): Promise<Buffer> {
  const data = Buffer.allocUnsafe(bytes);
  for (let done = 0; done < bytes;) {
    const { bytesRead } = await file
      .read(data, done, bytes - done, position + done)
      .catch(throwReadError);
    if (bytesRead === 0) throw new BackupError('was truncated while it was being read');
    done += bytesRead;
  }
  return data;
}
