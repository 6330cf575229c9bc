/**
 * Part of failing-disk.ts: limits the size of a member's disk. Wraps `statfs` and the calls of node:fs that extend a
 * file, so that they agree on the free space.
 */

import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import process from 'node:process';
import {
  blockBytes,
  type DiskLimit,
  type FileSize,
  limitVariable,
  roundUpToBlocks,
  usedBytes,
} from './disk-limit.ts';
import { logMarkers } from './member-logs.ts';

let limit: DiskLimit | null = JSON.parse(process.env[limitVariable] ?? 'null');
/**
 * A cached lower bound on the free space. Scanning the directory is slow, so it is rescanned only when a write exceeds
 * this bound.
 */
let knownFreeBytes = 0;
/** The sizes that files will have after the writes in flight. */
const claims = new Set<FileSize>();

export function setLimit(newLimit: DiskLimit): void {
  limit = newLimit;
  knownFreeBytes = 0;
}

const { write, writeSync, writeFileSync, promises } = fs;
const { open, statfs } = promises;

/** Returns the files that are deleted but still open, and therefore still use disk space. */
function deletedFiles(): fs.Stats[] {
  return fs.readdirSync('/dev/fd').flatMap((fd) => {
    try {
      const stats = fs.fstatSync(Number(fd));
      return stats.isFile() && stats.nlink === 0 ? [stats] : [];
    } catch {
      return [];
    }
  });
}

function freeBytes({ directory, sizeBytes, takenBytes }: DiskLimit): number {
  return Math.max(0, sizeBytes - takenBytes - usedBytes(directory, [...deletedFiles(), ...claims]));
}

/**
 * Claims the space for a write. Returns a function to call when the write has ended.
 *
 * @param position default: the end of the file
 * @throws Error with the code ENOSPC
 */
function claim(fd: number, length: number, position: unknown): () => void {
  // stdout and stderr do not count towards the limit.
  const stats = limit === null || fd <= 2 ? null : fs.fstatSync(fd);
  if (limit === null || !stats?.isFile()) return () => {};
  const end = (typeof position === 'number' ? position : stats.size) + length;
  const bytes = Math.max(0, roundUpToBlocks(end) - roundUpToBlocks(stats.size));
  if (bytes > knownFreeBytes) knownFreeBytes = freeBytes(limit);
  if (bytes > knownFreeBytes) {
    const line = `${logMarkers.noSpace} for ${bytes} bytes, in a file of ${stats.size}\n`;
    if (limit.takenBytes === 0) writeSync(2, line);
    const error = new Error('ENOSPC: no space left on device, write');
    throw Object.assign(error, { code: 'ENOSPC', syscall: 'write' });
  }
  knownFreeBytes -= bytes;
  const claimed = { ino: stats.ino, size: end };
  claims.add(claimed);
  return () => void claims.delete(claimed);
}

type Data = string | Uint8Array;
type Call<Result> = (...args: unknown[]) => Result;

/** Reserves disk space for a `write` call. `rest` holds the call's arguments after the data. */
function claimFor(fd: number, data: Data, rest: readonly unknown[]): () => void {
  if (typeof data === 'string') return claim(fd, Buffer.byteLength(data), rest[0]);
  const [, length, position] = rest;
  return claim(fd, typeof length === 'number' ? length : data.length, position);
}

async function openLimited(...args: Parameters<typeof open>): ReturnType<typeof open> {
  const file = await open(...args);
  for (const name of ['write', 'writeFile', 'appendFile'] as const) {
    const real = (file[name] as Call<Promise<unknown>>).bind(file);
    const limited = async (data: Data, ...rest: unknown[]): Promise<unknown> => {
      const end = claimFor(file.fd, data, rest);
      return await real(data, ...rest).finally(end);
    };
    Object.assign(file, { [name]: limited });
  }
  return file;
}

Object.assign(fs, {
  write(fd: number, data: Data, ...rest: unknown[]) {
    const done = rest.pop() as Call<void>;
    let end: () => void;
    try {
      end = claimFor(fd, data, rest);
    } catch (error) {
      return process.nextTick(done, error);
    }
    (write as Call<void>)(fd, data, ...rest, (...result: unknown[]) => {
      end();
      done(...result);
    });
  },
  writeSync(fd: number, data: Data, ...rest: unknown[]) {
    claimFor(fd, data, rest)();
    return (writeSync as Call<number>)(fd, data, ...rest);
  },
  // Convert text to bytes, because Node.js bypasses `writeSync` for text.
  writeFileSync: (path: string, data: Data, options?: fs.WriteFileOptions) =>
    writeFileSync(path, Buffer.from(data), options),
});

Object.assign(promises, {
  open: openLimited,
  async writeFile(path: string, data: Data, options?: { flag?: string; mode?: number }) {
    const file = await openLimited(path, options?.flag ?? 'w', options?.mode);
    await file.writeFile(data).finally(() => file.close());
  },
  async statfs(path: string) {
    const real = await statfs(path);
    if (limit === null) return real;
    const free = freeBytes(limit) / blockBytes;
    const blocks = limit.sizeBytes / blockBytes;
    return { ...real, frsize: blockBytes, blocks, bfree: free, bavail: free };
  },
});

syncBuiltinESMExports();
