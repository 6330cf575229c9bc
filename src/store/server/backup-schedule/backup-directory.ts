/**
 * The directory for scheduled backups. Each file system call has a timeout, because a hung backup would keep obsolete
 * SSTables from being deleted.
 */

import { createHash } from 'node:crypto';
import { constants } from 'node:fs';
import { type FileHandle, mkdir, open, readdir, stat, unlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { AuxiliaryVolume } from '../../../common/auxiliary-volume.ts';
import { systemCodeOf } from '../../../common/system-remedy.ts';
import { ignoreUnsupportedSync, syncFlags } from '../../../persistence/disk/windows-files.ts';
import type { Clock } from '../../../replica/index.ts';

/** The timeout of each file system call, in milliseconds. */
export const callTimeoutMs = 30_000;

const hashBytes = 32;
const chunkBytes = 2 ** 20;

/**
 * The step size and the limit of the search for an aligned buffer offset. O_DIRECT reads need a buffer aligned to the
 * disk's block size, and Node.js cannot allocate one directly.
 */
const alignment = { step: 8, max: 4096 } as const;

/** A `catch` handler that turns ENOENT into null, because another member may have deleted the file. */
export function nullIfMissing(error: unknown): null {
  if (systemCodeOf(error) === 'ENOENT') return null;
  throw error;
}

export class BackupDirectory extends AuxiliaryVolume {
  constructor(path: string, clock: Clock) {
    super(path, { clock, limitMs: callTimeoutMs });
  }

  /** Lists the plain files. Creates the directory if it is missing. */
  async list(): Promise<string[]> {
    const read = () => readdir(this.path, { withFileTypes: true });
    const entries = await this.call(read).catch(nullIfMissing);
    if (entries === null) await this.#create(this.path);
    return (entries ?? []).filter((entry) => entry.isFile()).map(({ name }) => name);
  }

  /**
   * Creates a directory and its parents. Unlike a recursive `mkdir`, this fsyncs each parent, and throws the original
   * error of the step that failed.
   */
  async #create(path: string): Promise<void> {
    const parent = dirname(path);
    if ((await this.call(() => stat(parent)).catch(nullIfMissing)) === null)
      await this.#create(parent);
    await this.call(() => mkdir(path, 0o700)).catch((error: unknown) => {
      if (systemCodeOf(error) !== 'EEXIST') throw error;
    });
    await this.#sync(parent);
  }

  /** Returns a file's size and timestamps as a string, to detect modifications. Null if the file does not exist. */
  async fingerprint(name: string): Promise<string | null> {
    const stats = await this.call(() => stat(join(this.path, name))).catch(nullIfMissing);
    return stats && `${stats.size} ${stats.mtimeMs} ${stats.ctimeMs}`;
  }

  async remove(name: string): Promise<void> {
    await this.call(() => unlink(join(this.path, name))).catch(nullIfMissing);
  }

  syncDirectory(): Promise<void> {
    return this.#sync(this.path);
  }

  async #sync(directory: string): Promise<void> {
    await this.withFile(directory, syncFlags(), (file) => this.call(() => file.sync())).catch(
      (error: unknown) => {
        // Some network file systems cannot sync a directory.
        if (systemCodeOf(error) !== 'EINVAL') ignoreUnsupportedSync(error);
      },
    );
  }

  /**
   * Keeps a file open while `use` runs. New files get mode 0600, because backups contain all keys and password hashes.
   */
  async withFile<Result>(
    path: string,
    flags: string | number,
    use: (file: FileHandle) => Promise<Result>,
  ): Promise<Result> {
    let opening: Promise<FileHandle> | undefined;
    try {
      const file = await this.call(() => {
        opening = open(path, flags, 0o600);
        return opening;
      });
      return await use(file);
    } finally {
      // Close the file even if `open` completes after its timeout. Errors from `close` are ignored, because the
      // important data has already been synced.
      const closing = Promise.allSettled([opening?.then((file) => this.run(() => file.close()))]);
      await this.withDeadline(() => closing);
    }
  }

  /**
   * Whether a backup file matches its trailing SHA-256 checksum. The read bypasses the page cache if the file system
   * supports that.
   *
   * @param pause called after each chunk. It may return a promise to throttle the read, or throw to abort it
   */
  async isIntact(name: string, pause: () => Promise<void> | null): Promise<boolean> {
    const { O_RDONLY, O_DIRECT = 0 } = constants;
    const check = (flags: number): Promise<boolean> =>
      this.withFile(join(this.path, name), flags, (file) => this.#matchesChecksum(file, pause));
    return await check(O_RDONLY | O_DIRECT).catch((error: unknown) => {
      if (systemCodeOf(error) !== 'EINVAL') throw error;
      return check(O_RDONLY);
    });
  }

  async #matchesChecksum(file: FileHandle, pause: () => Promise<void> | null): Promise<boolean> {
    const { size } = await this.call(() => file.stat());
    const buffer = await this.#alignedBufferFor(file);
    const hash = createHash('sha256');
    const end: Buffer[] = [];
    for (let at = 0; at < size;) {
      const { bytesRead } = await this.call(() => file.read(buffer, 0, chunkBytes, at));
      if (bytesRead === 0) return false;
      const part = buffer.subarray(0, bytesRead);
      const hashed = Math.max(0, size - hashBytes - at);
      hash.update(part.subarray(0, hashed));
      if (hashed < bytesRead) end.push(Buffer.from(part.subarray(hashed)));
      at += bytesRead;
      await pause();
    }
    return hash.digest().equals(Buffer.concat(end));
  }

  /** Finds an aligned buffer for O_DIRECT by trying offsets until the kernel accepts one. */
  async #alignedBufferFor(file: FileHandle): Promise<Buffer> {
    const buffer = Buffer.allocUnsafeSlow(chunkBytes + alignment.max);
    for (let at = 0; ; at += alignment.step) {
      try {
        await this.call(() => file.read(buffer, at, 2 * alignment.max, 0));
        return buffer.subarray(at, at + chunkBytes);
      } catch (error) {
        if (systemCodeOf(error) !== 'EINVAL' || at >= alignment.max) throw error;
      }
    }
  }
}
