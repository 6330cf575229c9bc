import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { readErrorOf } from '../../../src/persistence/disk/read-error.ts';
import type { FileCorruption } from '../../../src/persistence/integrity/file-corruption.ts';
import { Engine } from '../../../src/store/lsm/index.ts';
import { MemoryDisk } from '../../persistence/memory-disk.ts';
import { corruptionsOf, runScrub, systemError } from '../../persistence/scrub-helpers.ts';

const keyOf = (number: number): Buffer => Buffer.from(`key ${number}`);

/** An engine with one table of several blocks. */
async function openPopulatedEngine(disk = new MemoryDisk()) {
  const reported: FileCorruption[] = [];
  const engine = await Engine.open(disk, { cacheBytes: 0, onDamage: (it) => reported.push(it) });
  for (let at = 0; at < 100; at++) engine.write([[keyOf(at), Buffer.alloc(100, at)]]);
  await engine.flush();
  const table = [...disk.files.keys()].find((name) => name.endsWith('.table')) as string;
  return { disk, engine, table, reported };
}

test('a scrub detects a corrupted or deleted SSTable, even if the engine opened the file while it was intact', async () => {
  const { disk, engine, table } = await openPopulatedEngine();
  const bytes = disk.files.get(table) as Buffer;
  for (const [description, damaged] of corruptionsOf(bytes, 23)) {
    if (damaged === null) disk.files.delete(table);
    else disk.files.set(table, damaged);
    assert.equal(await runScrub(engine.scrub(5000)), `damaged ${table}`, description);
  }
  disk.files.set(table, bytes);
  assert.equal(await runScrub(engine.scrub(5000)), 'intact');
  await engine.close();
  assert.equal(disk.openFiles, 0);
});

test('an engine opens although an unused SSTable disappears while it starts', async () => {
  const { disk, engine } = await openPopulatedEngine();
  await engine.close();
  const names = await disk.list();
  disk.list = async () => [...names, '0000000099.table'];
  const reopened = await Engine.open(disk);
  assert.equal(await runScrub(reopened.scrub(5000)), 'intact');
  await reopened.close();
});

test('a scrub rewrites a corrupt manifest', async () => {
  const { disk, engine } = await openPopulatedEngine();
  for (const [description, damaged] of corruptionsOf(disk.files.get('manifest') as Buffer, 7)) {
    if (damaged === null) disk.files.delete('manifest');
    else disk.files.set('manifest', damaged);
    assert.equal(await runScrub(engine.scrub(5000)), 'repaired manifest', description);
    assert.equal(await runScrub(engine.scrub(5000)), 'intact', description);
  }
  const reopened = await Engine.open(disk.copy());
  assert.deepEqual(await reopened.get(keyOf(7)), Buffer.alloc(100, 7));
});

test('a scrub completes even if rewriting the manifest fails, and the next scrub rewrites it', async (t) => {
  const { disk, engine } = await openPopulatedEngine();
  disk.files.delete('manifest');
  const renaming = t.mock.method(disk, 'rename', () => Promise.reject(systemError('ENOSPC')));
  assert.equal(await runScrub(engine.scrub(5000)), 'intact');
  renaming.mock.restore();
  assert.equal(await runScrub(engine.scrub(5000)), 'repaired manifest');
});

test('a scrub verifies an obsolete SSTable that a snapshot still references', async () => {
  const { disk, engine, table } = await openPopulatedEngine();
  const snapshot = await engine.snapshot();
  for (let at = 0; at < 100; at++) engine.write([[keyOf(at), undefined]]);
  await engine.purge();
  disk.files.delete(table);
  assert.equal(await runScrub(engine.scrub(5000)), `damaged ${table}`);
  snapshot.release();
  assert.equal(await runScrub(engine.scrub(5000)), 'intact');
});

test('flushes and compactions during a scrub cause no false corruption reports', async () => {
  const engine = await Engine.open(new MemoryDisk(), { memtableBytes: 5000, tableBytes: 10_000 });
  async function* slowly() {
    for await (const step of engine.scrub(1)) yield await setImmediate(step);
  }
  let isWriting = true;
  const results = new Set<string>();
  const scrub = (async () => {
    while (isWriting) results.add(await runScrub(slowly()));
  })();
  for (let at = 0; at < 2000; at++) {
    engine.write([[keyOf((at * 769) % 300), Buffer.alloc(500)]]);
    if (at % 5 === 0) await setImmediate();
  }
  isWriting = false;
  await scrub;
  await engine.close();
  assert.deepEqual([...results], ['intact']);
});

type Use = (engine: Engine, table: string) => Promise<unknown>;

const uses: { readonly [name: string]: Use } = {
  'a lookup': async (engine) => engine.get(keyOf(0)),
  'a range scan': async (engine) => engine.read({ from: keyOf(0), to: keyOf(9) }, 10),
  'a prefetch': async (engine) => engine.load({ keys: [keyOf(0)], ranges: [] }),
  'a compaction': async (engine) => {
    engine.write([[keyOf(5), undefined]]);
    await engine.purge();
  },
  'a snapshot transfer': async (engine, table) => (await engine.snapshot()).read(table, 0, 100),
};

for (const [name, use] of Object.entries(uses)) {
  test(`${name} reports a corrupt SSTable`, async () => {
    const { disk, engine, table, reported } = await openPopulatedEngine();
    disk.files.get(table)?.fill(255, 10, 11);
    await assert.rejects(use(engine, table), { problem: 'damaged' });
    assert.equal(reported[0]?.where, `/data/n1/${table}, byte 0`);
  });

  test(`${name} reports an unreadable SSTable by name, and not as corruption`, async () => {
    const disk = new MemoryDisk();
    const openToRead = disk.openToRead.bind(disk);
    let broken = '';
    disk.openToRead = async (file) => {
      const { read, close } = await openToRead(file);
      return {
        close,
        read: (...part) => (file === broken ? Promise.reject(systemError('EIO')) : read(...part)),
      };
    };
    const { engine, table, reported } = await openPopulatedEngine(disk);
    broken = table;
    await assert.rejects(
      use(engine, table),
      (error) => readErrorOf(error)?.path === `/data/n1/${table}`,
    );
    assert.deepEqual(reported, []);
  });
}

test('a read failure while sending or receiving a snapshot reports the failing path', async () => {
  const { disk, engine, table } = await openPopulatedEngine();
  const snapshot = await engine.snapshot();
  const isOf = (path: string) => (error: unknown) => readErrorOf(error)?.path === path;
  const read = disk.read.bind(disk);
  disk.read = (name, offset, length) =>
    offset === 7 ? Promise.reject(systemError('EIO')) : read(name, offset, length);
  await assert.rejects(snapshot.read(table, 7, 100), isOf(`/data/n1/${table}`));
  disk.list = () =>
    Promise.reject(Object.assign(systemError('EIO'), { syscall: 'scandir', path: disk.path }));
  await assert.rejects(engine.receive(snapshot.manifest), isOf('/data/n1'));
});

test('a snapshot sender detects an SSTable that is truncated during the transfer', async () => {
  const { disk, engine, table, reported } = await openPopulatedEngine();
  const snapshot = await engine.snapshot();
  await snapshot.read(table, 0, 100);
  disk.files.set(table, (disk.files.get(table) as Buffer).subarray(0, 150));
  await assert.rejects(snapshot.read(table, 100, 100), { problem: 'damaged' });
  assert.equal(reported[0]?.where, `/data/n1/${table}`);
});

test('a snapshot sender detects an SSTable corrupted during the transfer, before the last chunk', async () => {
  const { disk, engine, table, reported } = await openPopulatedEngine();
  const snapshot = await engine.snapshot();
  await snapshot.read(table, 0, 100);
  disk.files.get(table)?.fill(255, 150, 151);
  await snapshot.read(table, 100, 100);
  await assert.rejects(snapshot.read(table, 200, 1e6), { problem: 'damaged' });
  assert.equal(reported.length, 1);
});
