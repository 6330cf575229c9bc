/** Compactions with concurrent writes and reads, in a real directory. */

import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { Engine, nodeDisk, type View } from '../../../src/store/lsm/index.ts';
import { MemoryDisk } from '../../persistence/memory-disk.ts';
import { bytesOf, textOf } from './reference-engine.ts';

const directory = mkdtempSync(join(tmpdir(), 'raftwright-lsm-'));
after(() => rmSync(directory, { recursive: true }));

const metadata = new Uint8Array(0);
const keys = 2000;
const everything = { from: new Uint8Array(0), to: null };
const keyOf = (number: number): Uint8Array => bytesOf(`key ${String(number).padStart(5, '0')}`);

const sizeOf = (path: string): number =>
  readdirSync(path).reduce((sum, name) => sum + statSync(join(path, name)).size, 0);

/** Asserts that every key has the value that was written in this round. */
async function checkRound(view: View, round: number): Promise<void> {
  const entries = await view.read(everything, Number.POSITIVE_INFINITY);
  assert.equal(entries.length, keys);
  assert.ok(entries.every(([, value]) => textOf(value).startsWith(`round ${round} `)));
  assert.equal(await view.count(everything), keys);
}

test('engine views are unchanged while compactions replace all their SSTables', async () => {
  const path = join(directory, 'views');
  const engine = await Engine.open(nodeDisk(path), { memtableBytes: 50_000, tableBytes: 40_000 });
  const views: View[] = [];
  let index = 0;
  for (let round = 0; round < 12; round++) {
    const value = bytesOf(`round ${round} `.padEnd(60, '.'));
    for (let first = 0; first < keys; first += 50) {
      // Write in a scattered order, so that all tables overlap.
      const numbers = Array.from({ length: 50 }, (_, at) => ((first + at) * 769) % keys);
      engine.write(
        numbers.map((number) => [keyOf(number), value]),
        { index: ++index, metadata },
      );
      await engine.room();
    }
    if (round % 4 === 0) views.push(engine.view());
  }
  await engine.flush();
  await engine.compacted();
  const withViews = sizeOf(path);
  for (const [at, view] of views.entries()) {
    await checkRound(view, 4 * at);
    view.release();
  }
  await engine.close();
  assert.ok(sizeOf(path) < withViews, 'files that only views needed are removed');
});

test('the SSTables of an unreleased view are deleted after it is garbage collected', async () => {
  setFlagsFromString('--expose-gc');
  const collectGarbage: () => void = runInNewContext('gc');
  const path = join(directory, 'forgotten');
  const engine = await Engine.open(nodeDisk(path), { memtableBytes: 50_000, tableBytes: 40_000 });
  const write = async (index: number): Promise<void> => {
    const value = bytesOf('x'.repeat(100 * index));
    engine.write([[keyOf(1), value]], { index, metadata });
    await engine.flush();
  };
  await write(1);
  const tables = readdirSync(path).filter((name) => name.endsWith('.table'));
  const views = [engine.view()];
  for (let index = 2; index < 9; index++) await write(index);
  await engine.compacted();
  const hasOldTables = (): boolean => tables.some((name) => readdirSync(path).includes(name));
  assert.ok(hasOldTables(), 'the SSTables remain until the view is collected');
  views.length = 0;
  while (hasOldTables()) {
    collectGarbage();
    await new Promise((resolve) => setImmediate(resolve));
  }
  await engine.close();
});

test('compaction reclaims the disk space of deleted keys', async () => {
  const path = join(directory, 'deleted');
  const engine = await Engine.open(nodeDisk(path), { memtableBytes: 50_000, tableBytes: 40_000 });
  let index = 0;
  for (const value of [bytesOf('x'.repeat(500)), undefined]) {
    for (let number = 0; number < keys; number++) {
      engine.write([[keyOf(number), value]], { index: ++index, metadata });
      await engine.room();
    }
  }
  await engine.flush();
  await engine.compacted();
  assert.deepEqual(await engine.read(everything, 10), []);
  await engine.close();
  assert.ok(sizeOf(path) < 150_000, `${sizeOf(path)} bytes are left`);
});

test('long compactions and scans yield to the event loop', async () => {
  let pauses = 0;
  const pause = (): Promise<void> => {
    pauses++;
    return new Promise((resolve) => setImmediate(resolve));
  };
  const engine = await Engine.open(nodeDisk(join(directory, 'pauses')), { pause });
  const changes = Array.from({ length: 20_000 }, (_, number) => [keyOf(number), metadata] as const);
  engine.write(changes, { index: 1, metadata });
  await engine.flush();
  assert.ok(pauses >= 20, `${pauses} pauses in a flush`);
  // Warm the block cache, because the first scan waits for the disk.
  await engine.view().count(everything);
  pauses = 0;
  assert.equal(await engine.view().count(everything), 20_000);
  assert.ok(pauses >= 9, `${pauses} pauses in a count`);
  await engine.close();
});

test('compaction preserves all values of SSTables that span many read chunks', async () => {
  const engine = await Engine.open(nodeDisk(join(directory, 'large')));
  const contentOf = (number: number): Buffer => Buffer.alloc(1000 * number, `${number} `);
  for (let table = 0; table < 4; table++) {
    for (let at = table; at < 120; at += 4) engine.write([[keyOf(at), contentOf(120 - at)]]);
    await engine.flush();
  }
  await engine.compacted();
  const entries = await engine.read(everything, Number.POSITIVE_INFINITY);
  assert.equal(entries.length, 120);
  assert.ok(entries.every(([, value], at) => contentOf(120 - at).equals(value)));
  await engine.close();
});

const small = { memtableBytes: 50_000, tableBytes: 40_000 };

/** Writes these keys in order, and waits until no level is too large. */
async function fill(engine: Engine, numbers: readonly number[], value?: Uint8Array): Promise<void> {
  for (const number of numbers) {
    engine.write([[keyOf(number), value]]);
    await engine.room();
  }
  await engine.flush();
  await engine.compacted();
}

const allKeys = Array.from({ length: keys }, (_, at) => at);

test('monotonically increasing keys are written once, and never compacted', async () => {
  const disk = new MemoryDisk();
  const names = new Set<string>();
  disk.onChange = () => {
    for (const name of disk.files.keys()) if (name.endsWith('.table')) names.add(name);
  };
  const engine = await Engine.open(disk, small);
  await fill(engine, allKeys, new Uint8Array(1000));
  assert.ok(engine.tableCount > 30);
  assert.equal(names.size, engine.tableCount, 'no table was replaced');
  await engine.close();
});

test('purge reclaims disk space even if only a few keys were deleted', async () => {
  const engine = await Engine.open(new MemoryDisk(), small);
  await fill(engine, allKeys, new Uint8Array(1000));
  const before = engine.diskBytes;
  const deleted = allKeys.filter((number) => number % 10 === 0);
  await fill(engine, deleted);
  assert.ok(engine.diskBytes > 0.95 * before);
  await engine.purge();
  assert.ok(engine.diskBytes < 0.91 * before, `${engine.diskBytes} of ${before} bytes`);
  assert.equal(await engine.view().count(everything), keys - deleted.length);
  await fill(engine, allKeys);
  await engine.purge();
  assert.equal(engine.diskBytes, 0);
  await engine.close();
});

test('obsolete SSTables count in replacedBytes while a snapshot holds them, then are deleted serially', async (t) => {
  const disk = new MemoryDisk();
  const engine = await Engine.open(disk, small);
  await fill(engine, allKeys, new Uint8Array(1000));
  const snapshot = await engine.snapshot();
  const { diskBytes, replacedBytes } = engine;
  await fill(engine, allKeys);
  await engine.purge();
  assert.deepEqual([replacedBytes, engine.replacedBytes], [0, diskBytes]);
  let running = 0;
  const concurrency: number[] = [];
  t.mock.method(disk, 'remove', async () => {
    concurrency.push(++running);
    await new Promise((resolve) => setImmediate(resolve));
    running--;
  });
  snapshot.release();
  assert.equal(engine.replacedBytes, 0);
  await engine.close();
  assert.ok(snapshot.files.length > 1 && concurrency.length >= snapshot.files.length);
  assert.equal(Math.max(...concurrency), 1);
});

test('a scan in progress completes even if its view is released and its SSTables are compacted', async () => {
  const engine = await Engine.open(new MemoryDisk(), {
    ...small,
    cacheBytes: 5000,
    pause: () => held,
  });
  let held = Promise.resolve();
  await fill(engine, [...allKeys, keys, keys + 1], new Uint8Array(100));
  let resume = (): void => {};
  held = new Promise((resolve) => (resume = resolve));
  const view = engine.view();
  const counting = view.count(everything);
  view.release();
  await engine.restore(null);
  resume();
  assert.equal(await counting, keys + 2);
  await engine.close();
});
