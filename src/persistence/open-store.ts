/** Opens a store: creates or reads it, and performs crash recovery. Fails if the store is corrupt. */

import type { LogIndex, Term } from '../raft/index.ts';
import { closeOnFailure, writeAndClose } from './disk/close-on-failure.ts';
import { type Disk, type DiskFile, removeIfPresent } from './disk/disk.ts';
import {
  formatVersion,
  type Identity,
  identityTempFile,
  ownerOf,
  publishIdentity,
  readIdentity,
  seedOf,
  writeTempIdentity,
} from './identity.ts';
import type { FileCorruption, ScrubStep } from './integrity/file-corruption.ts';
import { scrubStore } from './integrity/scrubbing.ts';
import type { LogReadResult, SegmentReadResult } from './log/log-reading.ts';
import { addSegmentStart, type CommandFormat } from './log/log-record.ts';
import { headerBytes, RecordBatch } from './log/record.ts';
import {
  fillIfPossible,
  fillWithZeros,
  preallocateSegment,
  segmentName,
  segmentNumbers,
} from './log/segment-file.ts';
import { SegmentSizes } from './log/segment-sizes.ts';
import { SegmentedLog, segmentBytesOf } from './log/segmented-log.ts';
import type { StoredLog } from './log-store.ts';
import { StoreRefusal } from './refusal.ts';
import { isSnapshotFile } from './snapshots/snapshot-file.ts';
import { SnapshotFiles } from './snapshots/snapshot-files.ts';
import { contentsOf, missingIdentity, readStore, refusalOf } from './store-reading.ts';

/** A torn write that was discarded during crash recovery. It was never acknowledged as durable. */
export interface StoreRepair {
  readonly kind: 'tornTail';
  /** The file that contained the torn write. */
  readonly file: string;
  /** The offset and length of the discarded data, in bytes. */
  readonly offset: number;
  readonly bytes: number;
}

/** The options of a file store: its directory, its owner, and the format of commands. */
export interface FileStoreOptions<Command> {
  /** The directory that holds the store's files: `nodeDisk(path)`, or your own `Disk` implementation. */
  readonly disk: Disk;
  /** The ID of the node that owns the store. Loading fails if the directory was created by a different node. */
  readonly node: string;
  /**
   * Identifies the cluster, for example by the names of its initial members. Loading fails if the directory was created
   * for a different cluster, because a term, vote and log are valid only within one cluster. Default: empty.
   */
  readonly cluster?: string;
  /** Converts commands to bytes and back. Later versions must be able to decode existing logs. */
  readonly format: CommandFormat<Command>;
  /** The size of each WAL segment file. A single larger write can exceed it. Default: 8 MiB. */
  readonly segmentBytes?: number;
  /** Returns a temporary cap on the segment size while disk space is low. Called before each write. Optional. */
  readonly segmentLimit?: () => number;
  /** Creates the id of a new store. Default: 16 random bytes, hex-encoded. */
  readonly createId?: () => string;
  /** Called when crash recovery has discarded a torn write. */
  readonly onRepair?: (repair: StoreRepair) => void;
  /** Called when a read or write of the open store detects corruption, before the operation fails. */
  readonly onDamage?: (corruption: FileCorruption) => void;
}

/** `FileStoreOptions` after defaults have been applied. */
type ResolvedOptions<Command> = Required<FileStoreOptions<Command>>;

export interface OpenedStore<Command> {
  readonly state: StoredLog<Command>;
  readonly log: SegmentedLog<Command>;
  readonly snapshots: SnapshotFiles;
  /** Verifies the store's files incrementally. See `FileStore.scrub`. */
  readonly scrub: (stepBytes: number) => AsyncIterable<ScrubStep>;
}

/**
 * Locks and opens a store.
 *
 * @throws StoreRefusal or a file system error, after releasing the lock
 */
export async function openStore<Command>(
  options: ResolvedOptions<Command>,
): Promise<OpenedStore<Command>> {
  const { disk } = options;
  await disk.acquire();
  try {
    return await open(options);
  } catch (error) {
    await disk.release();
    throw error;
  }
}

async function open<Command>(options: ResolvedOptions<Command>): Promise<OpenedStore<Command>> {
  const { disk, format } = options;
  const names = await disk.list();
  if (contentsOf(names) !== 'store') await create(options, names);
  const identity = await readIdentity(disk);
  checkOwner(identity, options);
  if (names.includes(discardMarker)) await discardLog(options, identity);
  const readResult = await readStore(disk, identity, format);
  if (readResult.kind === 'damaged') throw refusalOf(readResult.corruption, disk);
  const { log: logResult, replay, current } = readResult;

  // Validation has passed. Recovery modifies files only from here on, so a corrupt store is left untouched.
  const sizes = new SegmentSizes();
  for (const { number, fileBytes } of logResult.segments) sizes.record(number, fileBytes);
  const file = await openCurrentSegment(options, logResult, current, sizes);
  const remainingFiles = await closeOnFailure([file], async () => {
    // Remove old snapshots only now, after the log record that references the current snapshot has been fsynced.
    await removeUnusedFiles(disk, replay.snapshot?.file ?? null);
    return await disk.list();
  });
  const log = new SegmentedLog(Object.assign({}, options, { identity }), {
    segment: current.number,
    file,
    offset: current.ending.kind === 'open' ? current.ending.offset : 0,
    chainEnd: logResult.chainEnd ?? { number: 0, checksum: 0 },
    hardState: replay.hardState,
    lastIndex: replay.lastIndex,
    snapshot: replay.snapshot,
    lastIndices: replay.lastIndices,
    sizes,
  });
  const snapshots = new SnapshotFiles(
    disk,
    identity.store,
    replay.snapshot,
    remainingFiles,
    options.onDamage,
  );
  const { hardState, entries } = replay;
  const snapshot = replay.snapshot?.meta ?? null;
  const scrub: OpenedStore<Command>['scrub'] = (stepBytes) =>
    scrubStore({ disk, identity, log, snapshots }, stepBytes);
  return { state: { hardState, snapshot, entries }, log, snapshots, scrub };
}

function checkOwner(
  found: Identity,
  expected: Pick<ResolvedOptions<unknown>, 'disk' | 'node' | 'cluster'>,
): void {
  if (found.node === expected.node && found.cluster === expected.cluster) return;
  const what = `directory belongs to node ${ownerOf(found)}, but this is node ${ownerOf(expected)}`;
  throw new StoreRefusal('otherNode', expected.disk.path, what, expected.disk.path);
}

/** Matches the temporary files left by an interrupted write of the identity file, a snapshot or a repair. */
const tempFilePattern = /^(store\.json|[0-9]{10,}\.snapshot|.*\.repair)\.tmp$/;

/** Removes unfinished files, and snapshots that the log does not refer to. */
async function removeUnusedFiles(disk: Disk, snapshotFile: string | null): Promise<void> {
  const unusedFiles = (await disk.list()).filter(
    (name) => tempFilePattern.test(name) || (isSnapshotFile(name) && name !== snapshotFile),
  );
  for (const name of unusedFiles) await removeIfPresent(disk, name);
  if (unusedFiles.length > 0) await disk.syncNames();
}

/** Opens the active segment for appending. First discards any torn write, and makes the recovered records durable. */
async function openCurrentSegment<Command>(
  options: ResolvedOptions<Command>,
  { segments }: LogReadResult,
  current: SegmentReadResult,
  sizes: SegmentSizes,
): Promise<DiskFile> {
  const { disk, onRepair } = options;
  const segmentBytes = segmentBytesOf(options);
  const { number, fileBytes, ending } = current;
  const before = segments.find((segment) => segment.number === number - 1);
  if (before !== undefined) {
    const file = await disk.open(segmentName(number - 1));
    await rewriteLast(file, before).finally(() => file.close());
  }
  const name = segmentName(number);
  const file = await disk.open(name);
  return await closeOnFailure([file], async () => {
    if (ending.kind === 'open' && ending.tornBytes > 0) {
      const { offset, tornBytes: bytes } = ending;
      await zeroTornTail(file, offset, Math.max(fileBytes, offset + bytes));
      onRepair({ kind: 'tornTail', file: name, offset, bytes });
    }
    if (fileBytes < segmentBytes)
      sizes.record(number, await fillIfPossible(file, fileBytes, segmentBytes));
    await rewriteLast(file, current);
    await disk.syncNames();
    return file;
  });
}

/**
 * Rewrites and fsyncs a segment's last write, which may exist only in the page cache. If an fsync failed in the
 * previous process, a new fsync alone would not flush that data; it must be written again. (Rebello and others, "Can
 * Applications Recover from fsync Failures?", 2020) This uses the bytes saved during recovery instead of rereading
 * them, because the kernel may evict such pages at any time.
 */
async function rewriteLast(file: DiskFile, { lastWrite }: SegmentReadResult): Promise<void> {
  await file.write(lastWrite.bytes, lastWrite.from);
  await file.sync();
}

/**
 * Overwrites a torn write with zeros. If a crash interrupts this, the remains must still look torn rather than corrupt
 * (see segment-scan.ts). It therefore takes two steps: first it zeroes the last byte of the torn record's header and
 * everything after it, and then it zeroes the rest of that header.
 */
async function zeroTornTail(file: DiskFile, from: number, to: number): Promise<void> {
  const lastOfHeader = from + headerBytes - 1;
  if (lastOfHeader < to) await fillWithZeros(file, lastOfHeader, to);
  await fillWithZeros(file, from, Math.min(lastOfHeader, to));
}

/**
 * Creates a new store: writes the identity file under a temporary name, creates the first segment, and then renames the
 * identity file. No write is acknowledged before that rename, so an interrupted creation can safely be redone.
 */
async function create<Command>(
  options: ResolvedOptions<Command>,
  names: readonly string[],
): Promise<void> {
  const { disk, node, cluster, createId } = options;
  if (contentsOf(names) === 'withoutIdentity') throw refusalOf(missingIdentity, disk);
  // Remove any files left by an earlier, interrupted attempt to create the store.
  for (const name of [segmentName(1), identityTempFile]) {
    if (names.includes(name)) await disk.remove(name);
  }
  const identity: Identity = { format: formatVersion, store: createId(), node, cluster };
  await writeTempIdentity(disk, identity);
  await createFirstSegment(options, identity);
  await publishIdentity(disk);
}

/** An empty file that makes the next open discard the log. It is removed last, so an interrupted attempt is repeated. */
const discardMarker = 'discard-log';

/**
 * Makes a store empty when it is next opened. The store keeps its ID. This is safe only if its node has never
 * voted or acknowledged an entry.
 */
export async function markLogForDiscard(disk: Disk): Promise<void> {
  await writeAndClose(disk, discardMarker, new Uint8Array(0));
  await disk.syncNames();
}

/** Replaces all segments with an empty one. Opening the store then removes the snapshot, which nothing refers to. */
async function discardLog<Command>(
  options: ResolvedOptions<Command>,
  identity: Identity,
): Promise<void> {
  const { disk } = options;
  for (const number of segmentNumbers(await disk.list())) await disk.remove(segmentName(number));
  await createFirstSegment(options, identity);
  await disk.syncNames();
  await disk.remove(discardMarker);
  await disk.syncNames();
}

async function createFirstSegment<Command>(
  options: ResolvedOptions<Command>,
  identity: Identity,
): Promise<void> {
  const { file, fileBytes } = await preallocateSegment(options.disk, 1, segmentBytesOf(options));
  const batch = new RecordBatch(seedOf(identity));
  batch.begin({ number: 0, checksum: 0 }, 0);
  const hardState = { currentTerm: 0 as Term, votedFor: null };
  const lastIndex = 0 as LogIndex;
  addSegmentStart(batch, {
    segment: 1,
    fileBytes,
    ...identity,
    hardState,
    lastIndex,
    snapshot: null,
  });
  try {
    await file.write(batch.bytes, 0);
    await file.sync();
  } finally {
    await file.close();
  }
}
