/**
 * Injects disk faults into a member's process; loaded by preload.ts. Wraps the write and fsync functions of node:fs, so
 * it needs no external tool and no privileges.
 */

import fs from 'node:fs';
import process from 'node:process';
import type { DiskLimit } from './disk-limit.ts';
import { setLimit } from './limited-disk.ts';

/**
 * The state of a member's simulated disk.
 *
 * - `full`: nothing more can be written.
 * - `failing`: writes appear to succeed, but their data is lost, and the next fsync fails. Linux behaves this way when
 *   page cache writeback fails.
 * - `stalled`: fsync blocks until the disk works again.
 * - `lost`: unsynced data is discarded, and fsync never completes. Killing the process now simulates a power failure.
 */
export type DiskState = 'works' | 'full' | 'failing' | 'stalled' | 'lost';

/**
 * The report that a member sends to the test when a disk fault ends. It says whether a log write or fsync failed. If
 * one did, the member must exit.
 */
export interface DiskReport {
  readonly hasFailed: boolean;
}

type Done = (error: Error | null, count?: number) => void;

let state: DiskState = 'works';
let hasFailed = false;
/** The fsync calls that are blocked until the stalled disk recovers. */
const waiting: (() => void)[] = [];
/** The file descriptors that the member has opened for writing, excluding stdout and stderr. */
const writableFds = new Set<number>();
/** The file descriptors opened with O_DSYNC, whose writes return only once they are durable. */
const dsyncFds = new Set<number>();
/** The file descriptors that have lost a write. Their next sync fails, even if the disk works again by then. */
const lostWriteFds = new Set<number>();
/** The descriptors in `writableFds` that refer to log segments. */
const segmentFds = new Set<number>();
/** The descriptors of files with log entries. A failed write to these is fatal, unlike a failed snapshot write. */
const logFds = new Set<number>();

function failure(code: 'ENOSPC' | 'EIO', call: string, fd: number): Error {
  // ENOSPC is not fatal, because the write can be retried.
  if (logFds.has(fd) && code === 'EIO') hasFailed = true;
  const text = code === 'ENOSPC' ? 'no space left on device' : 'i/o error';
  return Object.assign(new Error(`${code}: ${text}, ${call}`), { code, syscall: call });
}

const { open, close, write, fdatasync, fsync } = fs;
const { O_RDWR, O_WRONLY, O_DSYNC } = fs.constants;

/** Calls `real`, fails, or blocks, depending on the disk's state. */
function sync(real: () => void, call: string, fd: number, done: Done): void {
  if (lostWriteFds.delete(fd) || (writableFds.has(fd) && state === 'failing'))
    process.nextTick(done, failure('EIO', call, fd));
  else if (!writableFds.has(fd) || state === 'works' || state === 'full') real();
  else if (state === 'stalled') waiting.push(real);
}

type Call = (...args: unknown[]) => void;

Object.assign(fs, {
  open(path: string, flags: number, ...more: unknown[]) {
    const done = more.pop() as (error: Error | null, fd: number) => void;
    (open as Call)(path, flags, ...more, (error: Error | null, fd: number) => {
      if (error === null && (flags & (O_RDWR | O_WRONLY)) !== 0) {
        writableFds.add(fd);
        if ((flags & O_DSYNC) !== 0) dsyncFds.add(fd);
        if (path.endsWith('.wal')) segmentFds.add(fd);
      }
      done(error, fd);
    });
  },
  close(fd: number, done: Done) {
    for (const files of [writableFds, dsyncFds, lostWriteFds, segmentFds, logFds]) files.delete(fd);
    close(fd, done);
  },
  write(fd: number, ...args: [Uint8Array, number, number, number, Done]) {
    const [bytes, from, length, at, done] = args;
    // Distinguish log entries from preallocation: a new segment is filled with zeros, and an entry never starts with a
    // zero byte.
    if (segmentFds.has(fd) && bytes[from] !== 0) logFds.add(fd);
    if (dsyncFds.has(fd) && state !== 'full')
      return sync(() => write(fd, ...args), 'write', fd, done);
    if (!writableFds.has(fd) || state === 'works' || state === 'stalled') return write(fd, ...args);
    if (state === 'failing') lostWriteFds.add(fd);
    if (state !== 'full') process.nextTick(done, null, length);
    // Simulate a short write: an almost full disk accepts only the first part.
    else if (length > 1) write(fd, bytes, from, length >> 1, at, done);
    else process.nextTick(done, failure('ENOSPC', 'write', fd));
  },
  fdatasync: (fd: number, done: Done) => sync(() => fdatasync(fd, done), 'fdatasync', fd, done),
  fsync: (fd: number, done: Done) => sync(() => fsync(fd, done), 'fsync', fd, done),
});

export function setDisk(setting: DiskState | DiskLimit): void {
  if (typeof setting === 'object') return void setLimit(setting);
  state = setting;
  if (state !== 'works') return;
  for (const resume of waiting.splice(0)) resume();
}

export const diskReport = (): DiskReport => ({ hasFailed });
