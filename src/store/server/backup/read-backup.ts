/** Reads a backup in etcd's format, of this store or of etcd. */

import { createHash } from 'node:crypto';
import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { ProtobufFault } from '../../../rpc/protobuf/reader.ts';
import { keyValue } from '../../api/kv.ts';
import { BoltFault, BoltReader, type BoltSource } from '../../bolt/index.ts';
import type { AccessState } from '../../mvcc/access.ts';
import { HistoryLoader } from '../../mvcc/backup.ts';
import { deleted } from '../../mvcc/history.ts';
import { Keyspace } from '../../mvcc/keyspace.ts';
import { metaKeys, parseRevisionKey, storedLease } from './schema.ts';
import { readUsers } from './users.ts';

/** Why nothing was restored. The message names the cause and what to do. */
export class RestoreFault extends Error {
  override readonly name: string = 'RestoreFault';
}

export interface Restored {
  readonly keyspace: Keyspace;
  readonly access: AccessState;
  /** Identifies the source of the state, the same on every machine. */
  readonly source: string;
}

export interface BackupReading {
  /** Read a file without a SHA-256, such as a copy of etcd's database. */
  readonly skipHashCheck: boolean;
  /** Whether only the newest state is wanted, without its history. */
  readonly newestOnly: boolean;
}

const hashBytes = 32;
const partBytes = 1024 * 1024;

/** @throws RestoreFault */
export function readBackup(path: string, reading: BackupReading): Restored {
  const file = openSync(path, 'r');
  try {
    return read(new OpenFile(file), reading);
  } catch (error) {
    if (error instanceof BoltFault || error instanceof ProtobufFault) {
      throw new RestoreFault(`${path} cannot be restored: ${error.message}`);
    }
    if (error instanceof RestoreFault) throw new RestoreFault(`${path} ${error.message}`);
    throw error;
  } finally {
    closeSync(file);
  }
}

class OpenFile implements BoltSource {
  readonly #file: number;
  readonly bytes: number;

  constructor(file: number) {
    this.#file = file;
    this.bytes = fstatSync(file).size;
  }

  read(offset: number, bytes: number): Buffer {
    const data = Buffer.allocUnsafe(bytes);
    for (let at = 0; at < bytes; ) {
      const count = readSync(this.#file, data, at, bytes - at, offset + at);
      if (count === 0) throw new BoltFault('it became shorter while it was read');
      at += count;
    }
    return data;
  }
}

function read(file: OpenFile, { skipHashCheck, newestOnly }: BackupReading): Restored {
  // Pages have a multiple of 512 bytes.
  const hasHash = file.bytes % 512 === hashBytes;
  const bytes = hasHash ? file.bytes - hashBytes : file.bytes;
  const hash = createHash('sha256');
  for (let at = 0; at < bytes; at += partBytes) {
    hash.update(file.read(at, Math.min(partBytes, bytes - at)));
  }
  const sha256 = hash.digest();
  if (hasHash && !skipHashCheck && !sha256.equals(file.read(bytes, hashBytes))) {
    throw new RestoreFault(
      'is damaged or cut off: its contents do not match the SHA-256 at its end. Use another backup',
    );
  }
  const reader = new BoltReader({ bytes, read: (offset, length) => file.read(offset, length) });
  if (!reader.buckets.includes('key')) {
    throw new RestoreFault('is a bbolt file, but no backup of etcd: it has no bucket named key');
  }
  if (!hasHash && !skipHashCheck) {
    throw new RestoreFault(
      'has no SHA-256 at its end, so it was not made by `etcdctl snapshot save`. If it is a copy ' +
        'of the database of an etcd that was stopped, add --skip-hash-check',
    );
  }
  const keyspace = storeFrom(reader, newestOnly);
  return { keyspace, access: readUsers(reader), source: sha256.toString('hex', 0, 6) };
}

function storeFrom(reader: BoltReader, newestOnly: boolean): Keyspace {
  const keyspace = new Keyspace();
  const meta = new Map(reader.entries('meta'));
  const compactions = [metaKeys.finishedCompaction, metaKeys.scheduledCompaction].map((key) => {
    const parsed = parseRevisionKey(meta.get(key)?.toString('latin1') ?? '');
    return parsed?.main ?? 0;
  });
  const compactRevision = Math.max(...compactions);
  for (const [, value] of reader.entries('lease')) {
    const { ID, TTL } = storedLease.decode(value);
    keyspace.leases.grant(ID, TTL);
  }
  const loader = new HistoryLoader(
    keyspace,
    newestOnly ? Number.POSITIVE_INFINITY : compactRevision,
  );
  let revision = 1;
  for (const [at, value] of reader.entries('key')) {
    const parsed = parseRevisionKey(at);
    if (parsed === null) throw new BoltFault('its bucket named key has a key that is no revision');
    revision = parsed.main;
    const kv = keyValue.decode(value);
    // `etcdutl snapshot restore --bump-revision` marks the revision with a pair without a key.
    if (kv.key === '') continue;
    const { isDeletion } = parsed;
    loader.add({ isDeletion, kv: isDeletion ? deleted(kv.key, revision) : kv });
  }
  keyspace.restore(Math.max(revision, compactRevision), compactRevision);
  return keyspace;
}
