/** A running etcd is detected by its locks in /proc/locks, on every file system. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isLocked } from '../../../../src/store/server/takeover/running-etcd.ts';

const filesOn = (dev: bigint) => ({
  database: { dev, ino: 10n },
  segment: { dev, ino: 11n },
  preallocated: [12n, 13n].map((ino) => ({ dev, ino })),
});

const locks = (device: string, ...inodes: readonly number[]): string =>
  inodes.map((inode, at) => `${at}: OFDLCK ADVISORY  WRITE -1 ${device}:${inode} 0 EOF\n`).join('');

const mounts = [
  '30 1 0:41 / /merged rw,relatime - overlay overlay rw,lowerdir=/lower',
  '31 1 0:42 / /other rw shared:7 - tmpfs tmpfs rw',
].join('\n');

test("a running etcd is detected by a lock that matches its file's device and inode", () => {
  for (const inode of [10, 11])
    assert.ok(isLocked(filesOn(0xfe01n), locks('fe:01', inode), mounts));
  assert.ok(!isLocked(filesOn(0xfe01n), locks('fe:01', 14), mounts));
});

test('on overlayfs, a running etcd is detected by its WAL locks, because the database lock may be hidden', () => {
  assert.ok(isLocked(filesOn(40n), locks('00:29', 11, 13), mounts));
  assert.ok(
    isLocked({ ...filesOn(40n), preallocated: [] }, locks('00:29', 11), mounts),
    'a full disk',
  );
  assert.ok(isLocked(filesOn(0xfe01n), locks('00:50', 11, 12), mounts), "a container's mount");
});

test('unrelated file locks with matching inode numbers are not mistaken for a running etcd', () => {
  assert.ok(!isLocked(filesOn(0xfe01n), locks('fe:02', 10, 11, 12), mounts));
  assert.ok(!isLocked(filesOn(43n), locks('00:2a', 10, 11, 12), mounts));
  assert.ok(!isLocked(filesOn(40n), locks('00:29', 11), mounts));
});
