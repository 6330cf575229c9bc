/**
 * The format of a backup: the state of a machine at one index of the log.
 *
 * | bytes | content |
 * |---|---|
 * | to the first line feed | "raftwright backup 1", where 1 is the version of this format |
 * | to the next line feed | a `BackupHeader` as JSON |
 * | any number | the snapshot of the machine |
 * | 8 | the length of the snapshot, the highest byte first |
 * | 32 | the SHA-256 of everything before it |
 */

import { count, object } from '../raft/parsing/fields.ts';

export interface BackupHeader {
  /** The version of the machine that wrote the snapshot; 0 for none. */
  readonly machineVersion: number;
  /** The last entry of the log whose effect the state includes. */
  readonly index: number;
  /** The name of the cluster, for people. */
  readonly cluster: string;
}

const mark = 'raftwright backup ';
const version = 1;

export const hashBytes = 32;

/** The length and the hash. */
export const endBytes: number = 8 + hashBytes;

/** The longest beginning. It contains the cluster's name, which is limited. */
export const maxHeadBytes: number = 64 * 1024;

/** How much to read or write at once. */
export const pieceBytes: number = 1024 * 1024;

export function encodeHead(header: BackupHeader): Buffer {
  return Buffer.from(`${mark}${version}\n${JSON.stringify(header)}\n`);
}

/** What is wrong with a file, as the end of a sentence that begins with its path. */
export class BackupFault extends Error {}

export const cutOff = 'is cut off: its end is missing. Use another one';

/**
 * Reads the first bytes of a file. `bytes` is the length of the lines before the snapshot. Null: the
 * lines are damaged.
 *
 * @throws BackupFault when this is no backup, or one that this version cannot read
 */
export function parseHead(
  beginning: Buffer,
): { readonly header: BackupHeader; readonly bytes: number } | null {
  const text = beginning.toString('latin1', 0, mark.length);
  if (!mark.startsWith(text)) throw new BackupFault('is no backup of a node');
  const lineEnd = beginning.indexOf('\n');
  const found = Number(beginning.toString('latin1', mark.length, lineEnd));
  if (lineEnd !== -1 && found > version) {
    throw new BackupFault(
      `has the format ${found}, and this version of raftwright reads formats up to ${version}: use ` +
        'a newer one',
    );
  }
  const end = beginning.indexOf('\n', lineEnd + 1);
  if (lineEnd === -1 || end === -1) throw new BackupFault(cutOff);
  if (found !== version) return null;
  try {
    const fields = object(JSON.parse(beginning.toString('utf8', lineEnd + 1, end)), 'a header');
    const { cluster } = fields;
    const header = {
      machineVersion: count(fields, 'machineVersion'),
      index: count(fields, 'index'),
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
