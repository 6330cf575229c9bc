/**
 * Detects whether etcd runs in a directory. etcd locks its database, the newest segment of its log, and the file that
 * will become the next segment. Node.js cannot take such locks, but Linux lists them. Elsewhere, and if etcd runs on
 * another host, only a change of the files reveals it.
 */

import { type BigIntStats, existsSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';

type FileId = Pick<BigIntStats, 'dev' | 'ino'>;

export interface LockedFiles {
  readonly database: FileId | undefined;
  readonly segment: FileId | undefined;
  /**
   * The temporary files that etcd preallocates for its next WAL segment. One is in use; another may be left from a
   * crash.
   */
  readonly preallocated: readonly FileId[];
}

const statOf = (path: string) => statSync(path, { bigint: true, throwIfNoEntry: false });
const textOf = (path: string): string => (existsSync(path) ? readFileSync(path, 'latin1') : '');

/** Returns a function that checks whether etcd is running, or has modified these files since `watchEtcd` was called. */
export function watchEtcd(database: string, segment: string): () => boolean {
  const times = (): string => [database, segment].map((path) => statOf(path)?.mtimeNs).join();
  const before = times();
  return () => {
    const preallocated = ['0.tmp', '1.tmp'].flatMap(
      (name) => statOf(join(dirname(segment), name)) ?? [],
    );
    const files = { database: statOf(database), segment: statOf(segment), preallocated };
    const [locks, mounts] = [textOf('/proc/locks'), textOf('/proc/self/mountinfo')];
    return times() !== before || isLocked(files, locks, mounts);
  };
}

/**
 * Whether etcd holds a lock on its files. On overlayfs and Btrfs, /proc/locks shows a different device than `stat`, so
 * the inode numbers of both the WAL segment and the preallocated next segment must match instead. The database is not
 * used for this, because Linux hides its lock if etcd runs in another PID namespace.
 *
 * @param locks the text of /proc/locks
 * @param mounts the text of /proc/self/mountinfo
 */
export function isLocked(files: LockedFiles, locks: string, mounts: string): boolean {
  const held = [...locks.matchAll(/ (\w+):(\w+):(\d+) /g)].map(([, major, minor, inode = '']) => ({
    dev: deviceOf(BigInt(`0x${major}`), BigInt(`0x${minor}`)),
    ino: BigInt(inode),
    isVirtual: Number(`0x${major}`) === 0,
  }));
  const has = (file: FileId | undefined, dev = file?.dev): boolean =>
    held.some((lock) => lock.ino === file?.ino && lock.dev === dev);
  const { database, segment, preallocated } = files;
  if (has(database) || has(segment)) return true;
  const plain = [...mounts.matchAll(/^\d+ \d+ 0:(\d+) .* - (?!overlay |btrfs )/gm)].map(
    ([, minor = '']) => deviceOf(0n, BigInt(minor)),
  );
  return held.some(
    ({ dev, ino, isVirtual }) =>
      ino === segment?.ino &&
      isVirtual &&
      !plain.includes(dev) &&
      (preallocated.length === 0 || preallocated.some((file) => has(file, dev))),
  );
}

/** Combines the major and minor device numbers, like `makedev` in the C library. */
const deviceOf = (major: bigint, minor: bigint): bigint =>
  ((major & 0xfffn) << 8n) | ((major >> 12n) << 44n) | (minor & 0xffn) | ((minor >> 8n) << 20n);
