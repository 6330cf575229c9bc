/** Reads a backup in etcd's format page by page. It may have been written by this store or by etcd. */

import { createHash } from 'node:crypto';
import { closeSync, fstatSync, readSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { ReadError } from '../../../persistence/disk/read-error.ts';
import { realLoop } from '../../../replica/event-loop.ts';
import { keyValue } from '../../api/kv.ts';
import {
  type BoltContents,
  BoltError,
  BoltReader,
  type BoltSource,
  ChangingReader,
  type EntryWithOffset,
  entryBytes,
} from '../../bolt/index.ts';
import type { AccessState } from '../../mvcc/access.ts';
import type { BackupEvent } from '../../mvcc/backup.ts';
import type { Lease } from '../../mvcc/leases.ts';
import type { KeyValue } from '../../mvcc/requests.ts';
import { ProtobufError } from '../../rpc/protobuf/reader.ts';
import { pauses } from '../pauses.ts';
import { InvalidBackupError } from './invalid-backup-error.ts';
import type { OnProgress } from './restore-types.ts';
import { type BucketName, encodeInt64, metaKeys, parseRevisionKey, storedLease } from './schema.ts';
import { openUnpacked } from './unpack.ts';
import { readUsers, type StoredUsers } from './users.ts';

export interface ReadBackupOptions {
  /** Whether to accept a file whose SHA-256 is wrong or missing. A copy of etcd's database has none. */
  readonly skipHashCheck?: boolean;
  readonly onProgress?: OnProgress;
  /** Where a backup is unpacked. Default: the system's directory for temporary files. */
  readonly scratchDirectory?: string;
}

/** A put or deletion that was read from a backup, together with its raw bbolt entry. */
export interface ReadEvent extends BackupEvent {
  /** The decoded key-value pair. For a deletion, only the key is set. */
  readonly kv: KeyValue;
  readonly entry: EntryWithOffset;
  /** The approximate number of file bytes read up to and including this event. */
  readonly readBytes: number;
}

const hashBytes = 32;
const chunkBytes = 1024 * 1024;

/**
 * Opens a backup, verifies its checksum, and passes it to `use`.
 *
 * @throws DataError if the backup is invalid, including corruption that is only found while `use` reads it
 */
export function readBackup<Result>(
  path: string,
  options: ReadBackupOptions,
  use: (backup: Backup) => Result | Promise<Result>,
): Promise<Result> {
  return withOpenFile(path, options, async (file) => use(await verifyBackup(path, file, options)));
}

/**
 * Like `readBackup`, but reads the database file of an etcd that may be running. Such a file has no SHA-256 checksum,
 * and its entries may move while it is being read.
 */
export function readLiveDatabase<Result>(
  path: string,
  use: (database: Backup) => Promise<Result>,
): Promise<Result> {
  return withOpenFile(path, {}, (file) => {
    const reader = new ChangingReader({
      get bytes() {
        return file.currentBytes;
      },
      read: (offset, bytes) => file.read(offset, bytes),
    });
    checkHasKeys(path, reader);
    return use(new Backup(file, reader, ''));
  });
}

/**
 * Returns a backup's latest revision and member IDs. Reads only a few pages, and does not verify the checksum.
 *
 * @throws InvalidBackupError
 */
export function peekAtBackup(
  path: string,
  options: ReadBackupOptions,
): Promise<{ readonly revision: number; readonly members: readonly string[] }> {
  return withOpenFile(path, options, async (file) => {
    const reader = new BoltReader(file);
    const last = parseRevisionKey(reader.lastKey('key') ?? '')?.main ?? 1;
    const members = Array.from(reader.entries('members'), ([id]) => id);
    return {
      revision: Math.max(last, compactRevisionIn(new Map(reader.entries('meta')))),
      members,
    };
  });
}

async function withOpenFile<Result>(
  path: string,
  options: ReadBackupOptions,
  use: (file: OpenFile) => Promise<Result>,
): Promise<Result> {
  const { scratchDirectory = tmpdir(), onProgress = () => {} } = options;
  const file = await openUnpacked(path, scratchDirectory, onProgress);
  try {
    return await use(new OpenFile(file));
  } catch (error) {
    // An I/O error does not mean that the backup is corrupt, so throw an error that causes no fallback to an older
    // backup.
    if ((error as NodeJS.ErrnoException).syscall === 'read')
      throw new ReadError(path, error as Error);
    if (!(error instanceof BoltError || error instanceof ProtobufError)) throw error;
    const cause = isLibraryBackup(file)
      ? 'it is a library backup. Pass it to startNode as the backup option: see docs/library/snapshots.md'
      : error.message;
    throw new InvalidBackupError(`${path} cannot be restored: ${cause}`);
  } finally {
    closeSync(file);
  }
}

function isLibraryBackup(file: number): boolean {
  const magic = 'raftwright backup ';
  const head = Buffer.alloc(magic.length);
  readSync(file, head, 0, head.length, 0);
  return head.toString() === magic;
}

class OpenFile implements BoltSource {
  readonly #file: number;
  readonly bytes: number;

  constructor(file: number) {
    this.#file = file;
    this.bytes = this.currentBytes;
  }

  get currentBytes(): number {
    return fstatSync(this.#file).size;
  }

  read(offset: number, bytes: number, buffer: Buffer = Buffer.allocUnsafe(bytes)): Buffer {
    for (let at = 0; at < bytes;) {
      const count = readSync(this.#file, buffer, at, bytes - at, offset + at);
      if (count === 0) throw new BoltError('the file shrank while it was being read');
      at += count;
    }
    return buffer.subarray(0, bytes);
  }
}

async function verifyBackup(
  path: string,
  file: OpenFile,
  { skipHashCheck = false, onProgress }: ReadBackupOptions,
): Promise<Backup> {
  // The page size is a multiple of 512 bytes, so the remainder reveals a trailing hash.
  const hasHash = file.bytes % 512 === hashBytes;
  const bytes = hasHash ? file.bytes - hashBytes : file.bytes;
  const hash = createHash('sha256');
  const [buffer, pause] = [Buffer.alloc(chunkBytes), pauses(realLoop)];
  for (let at = 0; at < bytes; at += chunkBytes) {
    onProgress?.('checking the backup', at, bytes);
    hash.update(file.read(at, Math.min(chunkBytes, bytes - at), buffer));
    await pause();
  }
  const sha256 = hash.digest();
  if (hasHash && !skipHashCheck && !sha256.equals(file.read(bytes, hashBytes))) {
    throw new InvalidBackupError(
      `${path} is damaged or truncated: its contents do not match the SHA-256 at its end`,
      'Use another backup',
    );
  }
  const reader = new BoltReader({ bytes, read: (offset, length) => file.read(offset, length) });
  checkHasKeys(path, reader);
  if (!hasHash && !skipHashCheck) {
    throw new InvalidBackupError(
      `${path} has no SHA-256 at its end, so it was not made by \`etcdctl snapshot save\``,
      "If it is a copy of etcd's database, restore it with --skip-hash-check, or, better, restore etcd's whole directory",
    );
  }
  return new Backup(file, reader, sha256.toString('hex'));
}

function checkHasKeys(path: string, { buckets }: BoltContents): void {
  if (buckets.includes('key')) return;
  throw new InvalidBackupError(
    `${path} is a bbolt file, but not an etcd backup: it has no "key" bucket`,
  );
}

function compactRevisionIn(meta: ReadonlyMap<string, Buffer>): number {
  const compactions = [metaKeys.finishedCompaction, metaKeys.scheduledCompaction].map(
    (key) => parseRevisionKey(meta.get(key)?.toString('latin1') ?? '')?.main ?? 0,
  );
  return Math.max(...compactions);
}

/** An open backup file. `events()` and `leases()` can each be iterated only once. */
export class Backup {
  readonly file: BoltSource;
  readonly sha256: string;
  readonly meta: ReadonlyMap<string, Buffer>;
  readonly access: AccessState;
  readonly compactRevision: number;
  readonly #users: StoredUsers;
  readonly #reader: BoltContents;
  #lastRevision = 1;
  /** The revision of the last event. */
  #lastEventRevision = 0;

  constructor(file: BoltSource, reader: BoltContents, sha256: string) {
    this.file = file;
    this.sha256 = sha256;
    this.meta = new Map(reader.entries('meta'));
    this.#users = readUsers(reader);
    // The bbolt transaction ID shows which program wrote the file last. etcd raises the ID by committing at every
    // start, whereas this store always leaves it at 1.
    this.access = reader.transaction > 1n ? this.#users.inEtcd : this.#users.inStore;
    this.compactRevision = compactRevisionIn(this.meta);
    this.#reader = reader;
  }

  /** The backup's latest revision. Only valid after `events()` has been fully iterated. */
  get revision(): number {
    return Math.max(this.#lastRevision, this.compactRevision);
  }

  /**
   * Whether authentication was enabled when raftwright wrote this backup, although etcd reads it as disabled. See
   * users.ts for the reason.
   */
  get wasEnabledInStore(): boolean {
    return this.#users.inStore.isEnabled && !this.#users.inEtcd.isEnabled;
  }

  get accessInEtcd(): AccessState {
    return this.#users.inEtcd;
  }

  /**
   * The users and roles to use if this file was restored with etcdutl, but etcd has never been started on it. Only
   * valid after `events()` has been fully iterated.
   */
  get accessIfUnused(): AccessState {
    return this.#users.isUnchangedSinceBackup(this.#lastEventRevision)
      ? this.#users.inStore
      : this.#users.inEtcd;
  }

  /** The puts and deletions, in the order in which they happened. */
  *events(): Iterable<ReadEvent> {
    let readBytes = 0;
    for (const entry of this.#reader.placedEntries('key')) {
      const parsed = parseRevisionKey(entry.key);
      if (parsed === null)
        throw new BoltError('its "key" bucket contains a key that is not a revision');
      const { main: revision, isDeletion } = parsed;
      this.#lastRevision = revision;
      const kv = keyValue.decode(entry.value);
      // Skip the placeholder entry with an empty key that `etcdutl snapshot restore --bump-revision` adds.
      if (kv.key === '') continue;
      if (!isDeletion && kv.modRevision !== revision) {
        throw new BoltError(
          `a key-value pair with mod revision ${kv.modRevision} is stored at revision ${revision}`,
        );
      }
      if (kv.createRevision < 0 || kv.version < 0)
        throw new BoltError(`the key-value pair at revision ${revision} has a negative number`);
      this.#lastEventRevision = revision;
      readBytes += entryBytes(entry.key, entry.value.length);
      yield { key: kv.key, revision, isDeletion, kv, entry, readBytes };
    }
  }

  entries(bucket: BucketName): Iterable<readonly [key: string, value: Buffer]> {
    return this.#reader.entries(bucket);
  }

  *leases(): Iterable<Pick<Lease, 'id' | 'ttl'>> {
    for (const [key, value] of this.#reader.entries('lease')) {
      const { ID, TTL } = storedLease.decode(value);
      // Each lease must be stored under its own ID. This rules out duplicate IDs, with which a member could not start.
      if (key !== encodeInt64(ID))
        throw new BoltError(`lease ${ID} is stored under a different lease ID`);
      yield { id: ID, ttl: TTL };
    }
  }
}
