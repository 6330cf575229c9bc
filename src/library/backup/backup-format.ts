/**
 * The format of a backup: the state of a machine at one index of the log.
 *
 * | bytes | content |
 * |---|---|
 * | to the first line feed | "raftwright backup 1", where 1 is the version of this format |
 * | to the next line feed | a `BackupHeader` as JSON |
 * | any number | the snapshot of the machine |
 * | 8 | the length of the snapshot, big-endian |
 * | 32 | the SHA-256 of everything before it |
 */

import { count, object } from '../../raft/parsing/fields.ts';

export interface BackupHeader {
  /** The version of the machine that wrote the snapshot; 0 for none. */
  readonly machineVersion: number;
  /** The last entry of the log whose effect the state includes. */
  readonly index: number;
  /** The name of the cluster. Informational only. */
  readonly cluster: string;
}

const magic = 'raftwright backup ';
const version = 1;

export const hashBytes = 32;

/** The size of the trailer: the snapshot length and the hash. */
export const trailerBytes: number = 8 + hashBytes;

/** The maximum size of the header lines. They contain the cluster name, whose length is limited. */
export const maxHeaderBytes: number = 64 * 1024;

/** How much to read or write at once. */
export const chunkBytes: number = 1024 * 1024;

export function encodeHeader(header: BackupHeader): Buffer {
  return Buffer.from(`${magic}${version}\n${JSON.stringify(header)}\n`);
}

/** An invalid backup file. The message continues a sentence that begins with the file's path. */
export class BackupError extends Error {}

export const truncatedMessage = 'is truncated. Use another backup';

/**
 * Parses the header lines of a backup. `bytes` is their total length. Returns null if they are corrupt.
 *
 * @throws BackupError if the file is not a backup, is truncated, or has a newer format
 */
export function parseHeader(
  prefix: Buffer,
): { readonly header: BackupHeader; readonly bytes: number } | null {
  const text = prefix.toString('latin1', 0, magic.length);
  if (!magic.startsWith(text)) throw new BackupError('is not a node backup');
  const lineEnd = prefix.indexOf('\n');
  const found = Number(prefix.toString('latin1', magic.length, lineEnd));
  if (lineEnd !== -1 && found > version) {
    throw new BackupError(
      `has format ${found}, but this version only supports formats up to ${version}: ` +
        'upgrade raftwright',
    );
  }
  const end = prefix.indexOf('\n', lineEnd + 1);
  if (lineEnd === -1 || end === -1) throw new BackupError(truncatedMessage);
  if (found !== version) return null;
  try {
    const fields = object(JSON.parse(prefix.toString('utf8', lineEnd + 1, end)), 'a header');
    const { cluster } = fields;
    const header = {
      machineVersion: count(fields['machineVersion'], 'machineVersion'),
      index: count(fields['index'], 'index'),
      cluster: String(cluster),
    };
    return { header, bytes: end + 1 };
  } catch {
    return null;
  }
}

export function encodeLength(bytes: number): Buffer {
  const encoded = Buffer.alloc(8);
  encoded.writeBigUInt64BE(BigInt(bytes));
  return encoded;
}

export function parseLength(encoded: Buffer): number {
  return Number(encoded.readBigUInt64BE());
}
