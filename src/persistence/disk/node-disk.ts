/** Implements `Disk` on the real file system, using node:fs. */

import fs from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { awaitCallback } from '../../common/await-callback.ts';
import { checkOptionTypes } from '../../common/options.ts';
import { startThreadPoolWakeups } from '../../common/thread-pool-wakeups.ts';
import { WriteVerifier } from '../integrity/write-verifier.ts';
import { StoreRefusal } from '../refusal.ts';
import { closeOnFailure } from './close-on-failure.ts';
import { detachSegments } from './detach-segments.ts';
import { checkLockOn, DirectoryLock, lockHolder } from './directory-lock.ts';
import type { Disk, DiskFile, ReadableFile } from './disk.ts';
import { isOnLocalDisk } from './local-disk.ts';
import { makeDirectories } from './make-directories.ts';
import { PooledReads, type Read } from './pooled-reads.ts';
import { makePrivate, privateDirectoryMode, privateFileMode } from './private-files.ts';
import { QuickReads } from './quick-reads.ts';
import { SyncScheduler } from './sync-scheduler.ts';
import { ignoreUnsupportedSync, rename, syncFlags } from './windows-files.ts';

const lockFile = 'lock';

/** Returns the PID of the process that holds the lock on a data directory, or null. */
export function lockHolderOf(path: string): Promise<number | null> {
  return lockHolder(join(path, lockFile)).finally(startThreadPoolWakeups());
}

/** Called after each write that was made durable, for metrics. Times are in milliseconds. */
export interface DiskObserver {
  /**
   * Called when a write of `bytes` bytes is durable, with the durations of the write and the fsync. With O_DSYNC, one
   * system call does both, and `writeMs` is 0.
   */
  onPersisted?(bytes: number, writeMs: number, syncMs: number): void;
}

/** The options of `nodeDisk`. All are optional. */
export interface NodeDiskOptions {
  /**
   * Never block the event loop on disk I/O. By default, fsyncs and reads run synchronously as long as they are fast.
   * That saves time, but a sudden disk stall then blocks the whole process. Checks of the lock file are always
   * synchronous. Default: false.
   */
  readonly neverWaits?: boolean;
}

/**
 * Creates a `Disk` for a directory on the real file system. Its methods reject with the underlying system error. Only
 * the owner can read the directory and the files that it creates.
 *
 * @param path the path of the directory, which `acquire` creates together with missing parents. A relative
 * path is resolved now, so it stays the same when the process changes its working directory
 * @throws TypeError when the path is empty
 */
export function nodeDisk(
  path: string,
  observer: DiskObserver = {},
  options: NodeDiskOptions = {},
): Disk {
  if (path === '') throw new TypeError('nodeDisk: path must not be empty');
  checkOptionTypes('the observer of nodeDisk', observer, { onPersisted: 'function' });
  checkOptionTypes('nodeDisk', options, { neverWaits: 'boolean' });
  if ('neverWaits' in observer && observer !== options) {
    throw new TypeError('neverWaits belongs in the options: nodeDisk(path, observer, options)');
  }
  let lock: DirectoryLock | null = null;
  let stopWakeups = (): void => {};
  const directory = resolve(path);
  const at = (name: string): string => join(directory, name);
  /** The path of a file to open. Only a locked directory is known to hold our own files, whose mode may be changed. */
  const privatePathOf = async (name: string): Promise<string> => {
    if (lock !== null) await makePrivate(at(name));
    return at(name);
  };
  const checkLock = (): void => (lock === null ? checkLockOn(directory) : lock.checkIfChanged());
  /** The path of a file to change. Throws if this process has lost the directory to another one. */
  const ownPathOf = (name: string): string => {
    checkLock();
    return at(name);
  };
  const mayBlock = options.neverWaits !== true;
  const quickReads = mayBlock ? new QuickReads() : null;
  const pooledReads = new PooledReads();
  return {
    path,
    async acquire() {
      stopWakeups();
      stopWakeups = startThreadPoolWakeups();
      try {
        await createDirectory(directory);
        lock = await takeDirectory(directory, path);
      } finally {
        if (lock === null) stopWakeups();
      }
    },
    checkLock() {
      lock?.checkIfChanged();
      return lock?.takeRepaired() ?? null;
    },
    async release() {
      await lock?.release().finally(stopWakeups);
      lock = null;
    },
    list: () => fs.promises.readdir(directory),
    read: async (name, offset = 0, length) => readPart(await privatePathOf(name), offset, length),
    async open(name) {
      checkLock();
      const { O_RDWR, O_CREAT } = fs.constants;
      const fd = await openFile(await privatePathOf(name), O_RDWR | O_CREAT);
      const verifier = new WriteVerifier(directory, name, () => lock);
      const durableFd = await openForDurableWrites(at(name));
      return new NodeFile({ fd, durableFd, mayBlock, observer, verifier, checkLock });
    },
    async openToRead(name) {
      const fd = await openFile(await privatePathOf(name), fs.constants.O_RDONLY);
      return new NodeReader(fd, quickReads, pooledReads);
    },
    rename: async (from, to) => rename(at(from), ownPathOf(to)),
    link: async (from, to) => fs.promises.link(at(from), ownPathOf(to)),
    remove: async (name) => fs.promises.unlink(ownPathOf(name)),
    syncNames: () => syncDirectory(directory),
  };
}

/** Locks a directory, and protects its log from a previous owner that may still be running. */
async function takeDirectory(directory: string, shownPath: string): Promise<DirectoryLock> {
  const lock = await DirectoryLock.acquire(join(directory, lockFile), shownPath);
  if (!lock.isTakenOver) return lock;
  return closeOnFailure([{ close: () => lock.release() }], async () => {
    await detachSegments(directory);
    await syncDirectory(directory);
    return lock;
  });
}

/** Creates a private directory together with missing parents, and makes all of them durable. */
export async function createDirectory(path: string): Promise<void> {
  // Try the asynchronous `mkdir` first, so that the event loop keeps running. On a frozen file system, `mkdir` blocks
  // even if the directory already exists.
  const first = await fs.promises.mkdir(path, privateDirectoryMode).then(
    () => resolve(path),
    () => makeDirectories(path, privateDirectoryMode),
  );
  for (let created = resolve(path); first !== null; created = dirname(created)) {
    // A directory entry is made durable by syncing the parent directory.
    await syncDirectory(dirname(created));
    if (created === first) break;
  }
}

/** The maximum size of one read or write call. Node.js rejects calls of 2 GiB or more. */
const maxOperationBytes = 1024 ** 3;

async function readPart(path: string, offset: number, length?: number): Promise<Uint8Array> {
  const file = await fs.promises.open(path, 'r');
  try {
    const { size } = await file.stat();
    const bytes = Math.max(0, Math.min(length ?? size, size - offset));
    return await readAll(file.fd, offset, bytes);
  } finally {
    await file.close();
  }
}

/** The error codes of file systems that cannot sync a directory, such as some network ones. */
const syncUnsupportedCodes = ['EINVAL', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS'];

async function syncDirectory(path: string): Promise<void> {
  try {
    await syncPath(path).catch(ignoreUnsupportedSync);
  } catch (error) {
    const { code = '' } = error as NodeJS.ErrnoException;
    if (!syncUnsupportedCodes.includes(code)) throw error;
    const what = `its file system cannot sync a directory (${code}), so a crash may lose new files`;
    throw new StoreRefusal('unsuitable', path, what, path);
  }
}

async function syncPath(path: string): Promise<void> {
  const handle = await fs.promises.open(path, syncFlags());
  await handle.sync().finally(() => handle.close());
}

function openFile(path: string, flags: number): Promise<number> {
  return new Promise((resolve, reject) => {
    fs.open(path, flags, privateFileMode, (error, fd) =>
      error === null ? resolve(fd) : reject(error),
    );
  });
}

/**
 * Opens a file with O_DSYNC, so that each write returns only once it is durable. Returns null on file systems where
 * O_DSYNC is not known to be reliable, such as network and FUSE file systems, where it depends on the server.
 */
async function openForDurableWrites(path: string): Promise<number | null> {
  if (!(await isOnLocalDisk(path))) return null;
  return openFile(path, fs.constants.O_WRONLY | fs.constants.O_DSYNC).catch(() => null);
}

class NodeReader implements ReadableFile {
  readonly #fd: number;
  readonly #quickReads: QuickReads | null;
  readonly #pooledReads: PooledReads;
  #closing: Promise<void> | null = null;

  constructor(fd: number, quickReads: QuickReads | null, pooledReads: PooledReads) {
    this.#fd = fd;
    this.#quickReads = quickReads;
    this.#pooledReads = pooledReads;
  }

  readAtOnce(offset: number, length: number, into: Uint8Array): Uint8Array | null {
    if (this.#quickReads === null || this.#closing !== null) return null;
    // A read that misses the page cache would block this thread for as long as the disk hangs.
    if (!this.#pooledReads.isCached(this.#readNow, offset, length)) return null;
    const bytesRead = this.#quickReads.attempt(length, () => {
      try {
        return fs.readSync(this.#fd, into, 0, length, offset);
      } catch {
        // Ignore the error here. The caller falls back to the asynchronous `read`, which reports it.
        return 0;
      }
    });
    return bytesRead === length ? into.subarray(0, length) : null;
  }

  read(offset: number, length: number, into?: Uint8Array): Promise<Uint8Array> {
    return this.#pooledReads.run(this.#readNow, offset, length, into);
  }

  /** Runs a queued read, unless the file was closed in the meantime: its descriptor may already have been reused. */
  readonly #readNow: Read = (offset, length, into) =>
    this.#closing === null
      ? readAll(this.#fd, offset, length, into)
      : Promise.reject(new Error('the file is closed'));

  close(): Promise<void> {
    this.#closing ??= closeAll([this.#fd]);
    return this.#closing;
  }
}

/** Reads `length` bytes, continuing after short reads. Returns fewer only at the end of the file. */
function readAll(
  fd: number,
  offset: number,
  length: number,
  bytes: Uint8Array = Buffer.allocUnsafeSlow(length),
): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    const readFrom = (done: number): void => {
      const count = Math.min(length - done, maxOperationBytes);
      fs.read(fd, bytes, done, count, offset + done, (failure, bytesRead) => {
        if (failure !== null) reject(failure);
        else if (bytesRead === 0 || done + bytesRead === length) {
          resolve(bytes.subarray(0, done + bytesRead));
        } else readFrom(done + bytesRead);
      });
    };
    readFrom(0);
  });
}

interface NodeFileSetup {
  readonly fd: number;
  /** A second descriptor for the file, opened with O_DSYNC, or null if O_DSYNC is not used. */
  readonly durableFd: number | null;
  readonly mayBlock: boolean;
  readonly observer: DiskObserver;
  readonly verifier: WriteVerifier;
  /** Throws if this process has lost the directory to another one. */
  readonly checkLock: () => void;
}

type Done = (failure: Error | null) => void;

class NodeFile implements DiskFile {
  readonly #setup: NodeFileSetup;
  readonly #fd: number;
  readonly #syncScheduler = new SyncScheduler();
  #closing: Promise<void> | null = null;

  constructor(setup: NodeFileSetup) {
    this.#setup = setup;
    this.#fd = setup.fd;
  }

  persist(data: Uint8Array, position: number, done: Done): void {
    const { mayBlock, checkLock } = this.#setup;
    try {
      checkLock();
    } catch (error) {
      return done(error as Error);
    }
    const startMs = performance.now();
    if (!mayBlock || !this.#syncScheduler.shouldSyncInline(data.length)) {
      return this.#persistInThreadPool(data, position, startMs, done);
    }
    let writtenMs: number;
    try {
      writeAllSync(this.#fd, data, position);
      writtenMs = performance.now();
      fs.fdatasyncSync(this.#fd);
    } catch (error) {
      return done(error as Error);
    }
    this.#finish(data, position, startMs, writtenMs, done);
  }

  #persistInThreadPool(data: Uint8Array, position: number, startMs: number, done: Done): void {
    const { durableFd } = this.#setup;
    // O_DSYNC saves a second trip through the thread pool, which takes milliseconds on a busy host.
    if (durableFd !== null) {
      return writeAll(durableFd, data, position, (failure) => {
        if (failure !== null) done(failure);
        else this.#finish(data, position, startMs, startMs, done);
      });
    }
    writeAll(this.#fd, data, position, (writeFailure) => {
      if (writeFailure !== null) return done(writeFailure);
      const writtenMs = performance.now();
      fs.fdatasync(this.#fd, (failure) => {
        if (failure !== null) return done(failure);
        this.#finish(data, position, startMs, writtenMs, done);
      });
    });
  }

  /** Completes `persist` once the data is durable. */
  #finish(
    data: Uint8Array,
    position: number,
    startMs: number,
    writtenMs: number,
    done: Done,
  ): void {
    const { observer, verifier } = this.#setup;
    try {
      verifier.check(data, position);
    } catch (error) {
      return done(error as Error);
    }
    const endMs = performance.now();
    this.#syncScheduler.record(endMs - startMs);
    observer.onPersisted?.(data.length, writtenMs - startMs, endMs - writtenMs);
    done(null);
  }

  async write(data: Uint8Array, position: number): Promise<void> {
    this.#setup.checkLock();
    return awaitCallback((done) => writeAll(this.#fd, data, position, done));
  }

  sync(): Promise<void> {
    return awaitCallback((done) => fs.fsync(this.#fd, done));
  }

  close(): Promise<void> {
    const { durableFd } = this.#setup;
    this.#closing ??= closeAll(durableFd === null ? [this.#fd] : [durableFd, this.#fd]);
    return this.#closing;
  }
}

/** Closes file descriptors. Never close one twice, because the OS may have reused its number for another file. */
async function closeAll(fds: readonly number[]): Promise<void> {
  await Promise.all(fds.map((fd) => awaitCallback((done) => fs.close(fd, done))));
}

/** Writes all of `data` synchronously, continuing after short writes. */
export function writeAllSync(fd: number, data: Uint8Array, position: number): void {
  for (let written = 0; written < data.length;) {
    const maxBytes = Math.min(data.length - written, maxOperationBytes);
    const count = fs.writeSync(fd, data, written, maxBytes, position + written);
    if (count === 0) throw zeroWriteError();
    written += count;
  }
}

function writeAll(fd: number, data: Uint8Array, position: number, done: Done): void {
  const writeFrom = (written: number): void => {
    if (written === data.length) return done(null);
    const maxBytes = Math.min(data.length - written, maxOperationBytes);
    fs.write(fd, data, written, maxBytes, position + written, (failure, count) => {
      if (failure !== null) done(failure);
      else if (count === 0) done(zeroWriteError());
      else writeFrom(written + count);
    });
  };
  writeFrom(0);
}

function zeroWriteError(): Error {
  return new Error('write failed: the disk accepted 0 bytes');
}
