import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { blockBytesOf } from '../../../../src/store/server/directory/block-size.ts';

const onLinux = { skip: process.platform !== 'linux' && 'requires Linux' };
const virtiofs = { type: 0x65735546, bsize: 2 ** 20 };
const nfs = { type: 0x6969, bsize: 2 ** 20 };
const zfs = { type: 0x2fc12fc1, bsize: 2 ** 17 };

/** Returns an empty directory, and makes it the only one in PATH. */
function withoutPrograms(t: TestContext): string {
  const { PATH } = process.env;
  const path = mkdtempSync(join(tmpdir(), 'raftwright-blocks-'));
  process.env['PATH'] = path;
  t.after(() => {
    process.env['PATH'] = PATH;
    rmSync(path, { recursive: true });
  });
  return path;
}

test('the file system block size comes from statfs if Node.js reports frsize', () => {
  assert.equal(blockBytesOf('/', { ...virtiofs, frsize: 16_384 }), 16_384);
});

test("a file system's optimal transfer size is not mistaken for its block size", onLinux, () => {
  const { type, bsize } = statfsSync('/proc');
  assert.equal(blockBytesOf('/proc', { type, bsize: 2 ** 20 }), bsize);
});

test('the block size lookup runs the stat program only once', onLinux, (t) => {
  const path = withoutPrograms(t);
  writeFileSync(join(path, 'stat'), '#!/bin/sh\necho >>"$0.calls"; echo 16384', { mode: 0o755 });
  assert.equal(blockBytesOf(path, virtiofs), 16_384);
  assert.equal(blockBytesOf(path, virtiofs), 16_384);
  assert.equal(readFileSync(join(path, 'stat.calls'), 'utf8'), '\n');
});

test(
  'without the stat program, the reported block size is trusted on ZFS and NFS, but not on virtiofs',
  onLinux,
  (t) => {
    const path = withoutPrograms(t);
    const sizes = [zfs, nfs, virtiofs].map((found) => blockBytesOf(path, found));
    assert.deepEqual(sizes, [zfs.bsize, nfs.bsize, 4096]);
  },
);
