/** The real disk, with system calls that fail or do only a part of their work. */

import assert from 'node:assert/strict';
import fs, {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { DiskFile } from '../../src/persistence/disk/disk.ts';
import { nodeDisk } from '../../src/persistence/disk/node-disk.ts';
import { StoreRefusal } from '../../src/persistence/refusal.ts';

/** Enough writes for the disk to switch to synchronous fsyncs; see `SyncScheduler`. */
const manyWrites = 20;

function directory(t: TestContext): string {
  const path = mkdtempSync(join(tmpdir(), 'raftwright-disk-'));
  t.after(() => rmSync(path, { recursive: true, force: true }));
  return path;
}

/** A file on a fast disk without O_DSYNC, so that `fdatasync` runs both synchronously and in the thread pool. */
async function openFastFile(
  t: TestContext,
): Promise<{ readonly file: DiskFile; readonly path: string }> {
  t.mock.method(performance, 'now', () => 0);
  t.mock.method(fs.promises, 'statfs', async () => ({ type: 0x6969 }));
  const path = directory(t);
  const file = await nodeDisk(path).open('a file');
  t.after(() => file.close());
  return { file, path: join(path, 'a file') };
}

function persist(file: DiskFile, data: string, position: number): Promise<Error | null> {
  return new Promise((resolve) => file.persist(Buffer.from(data), position, resolve));
}

test('nodeDisk continues after a short write', async (t) => {
  const { file, path } = await openFastFile(t);
  const { write, writeSync } = fs;
  type Done = (failure: Error | null, count: number) => void;
  const asynchronous = t.mock.method(fs, 'write', ((
    ...[fd, data, from, bytes, position, done]: [number, Buffer, number, number, number, Done]
  ) => write(fd, data, from, Math.min(bytes, 3), position, done)) as never);
  const synchronous = t.mock.method(fs, 'writeSync', ((
    ...[fd, data, from, bytes, position]: [number, Buffer, number, number, number]
  ) => writeSync(fd, data, from, Math.min(bytes, 3), position)) as never);
  for (let at = 0; at < manyWrites; at++)
    assert.equal(await persist(file, 'abcdefgh', 8 * at), null);
  assert.equal(readFileSync(path, 'latin1'), 'abcdefgh'.repeat(manyWrites));
  assert.ok(asynchronous.mock.callCount() > 0 && synchronous.mock.callCount() > 0);
});

test('nodeDisk splits reads and writes that exceed the size limit of Node.js', async (t) => {
  const limit = 2 ** 31 - 1;
  // The array is never touched, so it takes no memory.
  const large = new Uint8Array(2 ** 31 + 10);
  const counts: number[] = [];
  const { file, path } = await openFastFile(t);
  // The verification after a write reads its last bytes.
  fs.truncateSync(path, large.length);
  for (const name of ['write', 'read'] as const) {
    t.mock.method(fs, name, ((
      ...[, , , count, , done]: [
        number,
        Buffer,
        number,
        number,
        number,
        (f: null, n: number) => void,
      ]
    ) => {
      counts.push(count);
      done(null, count);
    }) as never);
  }
  assert.equal(await new Promise((done) => file.persist(large, 0, done)), null);
  const { open } = fs.promises;
  t.mock.method(fs.promises, 'open', async (...request: Parameters<typeof open>) => {
    const handle = await open(...request);
    t.mock.method(handle, 'stat', async () => ({ size: large.length }));
    return handle;
  });
  assert.equal((await nodeDisk(dirname(path)).read('a file')).length, large.length);
  assert.equal(
    counts.reduce((sum, count) => sum + count),
    2 * large.length,
  );
  assert.ok(Math.max(...counts) <= limit);
});

test('an unsupported directory fsync fails with an error that gives the path and recovery advice', async (t) => {
  const path = directory(t);
  const { open } = fs.promises;
  t.mock.method(fs.promises, 'open', async (...request: Parameters<typeof open>) => {
    const handle = await open(...request);
    t.mock.method(handle, 'sync', async () => {
      throw Object.assign(new Error('EINVAL: invalid argument, fsync'), { code: 'EINVAL' });
    });
    return handle;
  });
  const message = new RegExp(`^${path}: its file system cannot sync a directory .*ext4`);
  await assert.rejects(nodeDisk(path).syncNames(), { problem: 'unsuitable', message });
});

test('nodeDisk fails instead of retrying when a write makes no progress', async (t) => {
  const { file } = await openFastFile(t);
  type Done = (failure: Error | null, count: number) => void;
  t.mock.method(fs, 'write', ((...request: readonly unknown[]) =>
    (request.at(-1) as Done)(null, 0)) as never);
  assert.match(String(await persist(file, 'abc', 0)), /accepted 0 bytes/);
});

test('nodeDisk fsyncs every write, on the main thread or in the thread pool', async (t) => {
  const { file } = await openFastFile(t);
  const asynchronous = t.mock.method(fs, 'fdatasync');
  const synchronous = t.mock.method(fs, 'fdatasyncSync');
  for (let at = 0; at < manyWrites; at++) assert.equal(await persist(file, 'a', at), null);
  const [asyncCount, syncCount] = [asynchronous.mock.callCount(), synchronous.mock.callCount()];
  assert.ok(
    asyncCount > 0 && syncCount > 0,
    `${asyncCount} asynchronous and ${syncCount} synchronous fsyncs`,
  );
  assert.equal(asyncCount + syncCount, manyWrites);
});

test('closing a file twice does not close another file that reuses its descriptor', async (t) => {
  const path = directory(t);
  const disk = nodeDisk(path);
  const written = await disk.open('a file');
  for (const file of [written, await disk.openToRead?.('a file')]) {
    await file?.close();
    const next = fs.openSync(join(path, 'a file'), 'r');
    await file?.close();
    fs.closeSync(next);
  }
});

test('with neverWaits, nodeDisk uses O_DSYNC on file systems where that is safe', async (t) => {
  const path = directory(t);
  const { open } = fs;
  const flags: number[] = [];
  t.mock.method(fs, 'open', ((...request: Parameters<typeof open>) => {
    flags.push(Number(request[1]));
    open(...request);
  }) as never);
  const syncs = t.mock.method(fs, 'fdatasync');
  const inThisThread = t.mock.method(fs, 'fdatasyncSync');
  const bytes: number[] = [];
  const observer = { onPersisted: (count: number) => void bytes.push(count) };
  for (const type of [0xef53, 0x6969]) {
    t.mock.method(fs.promises, 'statfs', async () => ({ type }));
    flags.length = 0;
    const file = await nodeDisk(path, observer, { neverWaits: true }).open('a file');
    t.after(() => file.close());
    const usesDsync = flags.some((each) => (each & fs.constants.O_DSYNC) !== 0);
    assert.equal(usesDsync, type === 0xef53);
    const before = syncs.mock.callCount();
    for (let at = 0; at < manyWrites; at++) assert.equal(await persist(file, 'abc', 3 * at), null);
    assert.equal(syncs.mock.callCount() - before, usesDsync ? 0 : manyWrites);
    assert.equal(readFileSync(join(path, 'a file'), 'latin1'), 'abc'.repeat(manyWrites));
  }
  assert.equal(inThisThread.mock.callCount(), 0);
  assert.equal(bytes.length, 2 * manyWrites);
});

test('a write on a slow disk makes one trip through the thread pool, with O_DSYNC', async (t) => {
  let nowMs = 0;
  t.mock.method(performance, 'now', () => (nowMs += 10));
  t.mock.method(fs.promises, 'statfs', async () => ({ type: 0xef53 }));
  const opens = t.mock.method(fs, 'open');
  const file = await nodeDisk(directory(t)).open('a file');
  t.after(() => file.close());
  const [writes, syncs] = [t.mock.method(fs, 'write'), t.mock.method(fs, 'fdatasync')];
  for (let at = 0; at < manyWrites; at++) assert.equal(await persist(file, 'a', at), null);
  assert.ok(Number(opens.mock.calls.at(-1)?.arguments[1]) & fs.constants.O_DSYNC);
  assert.deepEqual([writes.mock.callCount(), syncs.mock.callCount()], [manyWrites, 0]);
});

test('nodeDisk does not retry a failed fsync', async (t) => {
  const { file } = await openFastFile(t);
  const failure = new Error('EIO: i/o error');
  type Done = (failure: Error | null) => void;
  const fails = t.mock.method(fs, 'fdatasync', ((_fd: number, done: Done) => {
    if (fails.mock.callCount() === 0) done(failure);
    else done(null);
  }) as never);
  assert.equal(await persist(file, 'abc', 0), failure);
  assert.equal(fails.mock.callCount(), 1);
});

/** Starts recording which directories are fsynced, and returns the growing list. */
function watchDirectories(t: TestContext): string[] {
  const synced: string[] = [];
  const { open } = fs.promises;
  t.mock.method(fs.promises, 'open', async (...request: Parameters<typeof open>) => {
    const handle = await open(...request);
    if ((await handle.stat()).isDirectory()) {
      t.mock.method(handle, 'sync', async () => void synced.push(String(request[0])));
    }
    return handle;
  });
  return synced;
}

test('nodeDisk fsyncs the parent of each directory that it creates', async (t) => {
  const path = join(directory(t), 'one', 'two', 'three');
  const synced = watchDirectories(t);
  const disk = nodeDisk(path);
  await disk.acquire();
  t.after(() => disk.release());
  const two = dirname(path);
  assert.deepEqual(synced, [two, dirname(two), dirname(dirname(two))]);
});

test('nodeDisk fails promptly if its directory cannot be created', async (t) => {
  if (!existsSync('/proc/self')) return t.skip('/proc is not available');
  // Under /proc, mkdir fails with ENOENT although the parent exists, so a naive recursive mkdir never ends.
  await assert.rejects(nodeDisk('/proc/none/such').acquire(), /ENOENT.*mkdir '\/proc\/none'/);
});

test('syncNames fsyncs the directory of the disk', async (t) => {
  const path = directory(t);
  const synced = watchDirectories(t);
  await nodeDisk(path).syncNames();
  assert.deepEqual(synced, [path]);
});

/** What may happen to the directory of a running process. */
const replacements: readonly [string, (path: string) => void, RegExp][] = [
  [
    'another host takes the directory',
    (path) => writeFileSync(join(path, 'lock'), '\n1 0badb007-1 1\n'),
    /this process no longer holds its lock/,
  ],
  [
    'the directory is deleted and recreated',
    (path) => {
      rmSync(path, { recursive: true });
      mkdirSync(path);
    },
    /this process no longer holds its lock/,
  ],
  [
    'the file is overwritten with an older copy',
    (path) => writeFileSync(join(path, 'a file'), 'first\0\0\0\0\0\0'),
    /a file: data that this process wrote earlier is missing/,
  ],
  [
    'the file is replaced by a shorter one',
    (path) => {
      writeFileSync(join(path, 'copy'), 'first');
      renameSync(join(path, 'copy'), join(path, 'a file'));
    },
    /a file: data that this process wrote earlier is missing/,
  ],
];

for (const [title, replace, message] of replacements) {
  test(`nodeDisk stops acknowledging writes when ${title}`, async (t) => {
    for (const writesBefore of [2, manyWrites]) {
      const path = directory(t);
      if (writesBefore === manyWrites) t.mock.method(performance, 'now', () => 0);
      const disk = nodeDisk(path);
      await disk.acquire();
      const file = await disk.open('a file');
      for (let at = 0; at < writesBefore; at++) {
        assert.equal(await persist(file, 'first second', 0), null);
      }
      replace(path);
      const failure = await persist(file, 'third', 12);
      assert.ok(failure instanceof StoreRefusal);
      assert.equal(failure.problem, 'replaced');
      assert.match(failure.message, message);
      await file.close();
      await disk.release();
    }
  });
}

test('a relative nodeDisk path is unaffected by a later chdir', async (t) => {
  const before = process.cwd();
  t.after(() => process.chdir(before));
  const parent = directory(t);
  process.chdir(parent);
  const disk = nodeDisk('data');
  await disk.acquire();
  process.chdir(before);
  const file = await disk.open('a file');
  t.after(() => file.close());
  assert.equal(await persist(file, 'text', 0), null);
  await disk.syncNames();
  assert.ok((await disk.list()).includes('a file'));
  assert.equal(readFileSync(join(parent, 'data', 'a file'), 'latin1'), 'text');
  await disk.release();
});

test('checking an unchanged lock reads nothing, so it cannot wait for a hung disk', async (t) => {
  const disk = nodeDisk(directory(t));
  await disk.acquire();
  disk.checkLock?.();
  const read = t.mock.method(fs, 'readSync');
  syncBuiltinESMExports();
  disk.checkLock?.();
  assert.equal(read.mock.callCount(), 0);
  read.mock.restore();
  syncBuiltinESMExports();
  await disk.release();
});
