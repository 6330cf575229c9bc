import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import type { FileStore } from '../../src/persistence/index.ts';
import { asLogIndex } from '../../src/raft/index.ts';
import { MemoryDisk } from './memory-disk.ts';
import { entry, metaAt, storeOn } from './recording-writer.ts';
import { corruptionsOf, runScrub, systemError } from './scrub-helpers.ts';
import { persist } from './text-commands.ts';

/** A disk whose open files see later writes, and whose reads all pass through `read`. */
const diskWithoutReadHandles = (): MemoryDisk =>
  Object.assign(new MemoryDisk(), { openToRead: undefined }) as never;

const snapshot = (store: FileStore<string>, index: number): Promise<unknown> =>
  new Promise((done) => store.saveSnapshot(metaAt(index, 1), Buffer.alloc(300, index), done));

/** An open store with several full segments, an active segment, a preallocated segment and a snapshot. */
async function openPopulatedStore(disk: MemoryDisk): Promise<FileStore<string>> {
  const store = storeOn(disk, 600);
  await store.load();
  for (let index = 1; index <= 12; index++) await persist(store, { entries: [entry(index, 1)] });
  await snapshot(store, 3);
  await setImmediate();
  return store;
}

for (const stepBytes of [97, 4096]) {
  test(`a scrub with ${stepBytes}-byte steps detects every modified, truncated or missing file`, async () => {
    const disk = diskWithoutReadHandles();
    const store = await openPopulatedStore(disk);
    assert.ok(disk.files.size >= 5);
    for (const [name, bytes] of disk.copy().files) {
      const expected = `${name === 'store.json' ? 'repaired' : 'damaged'} ${name}`;
      for (const [description, damaged] of corruptionsOf(bytes, stepBytes < 100 ? 5 : 1)) {
        if (damaged === null) disk.files.delete(name);
        else disk.files.set(name, damaged);
        assert.equal(await runScrub(store.scrub(stepBytes)), expected, description);
        if (name === 'store.json') assert.deepEqual(disk.files.get(name), bytes);
        disk.files.set(name, bytes);
      }
    }
    assert.equal(await runScrub(store.scrub(stepBytes)), 'intact');
  });
}

test('the scrub detects a stale copy of the current segment', async () => {
  const disk = diskWithoutReadHandles();
  const store = storeOn(disk);
  await store.load();
  const earlier = disk.copy().files.get('0000000001.wal') as Buffer;
  await persist(store, { entries: [entry(1, 1)] });
  disk.files.set('0000000001.wal', earlier);
  assert.equal(await runScrub(store.scrub(4096)), 'damaged 0000000001.wal');
});

test('the scrub still verifies a superseded snapshot file as long as a restore has it open', async () => {
  const disk = diskWithoutReadHandles();
  const store = await openPopulatedStore(disk);
  const held = await store.openSnapshot(asLogIndex(3));
  await snapshot(store, 12);
  disk.files.set('0000000001.snapshot', Buffer.from('rot'));
  assert.equal(await runScrub(store.scrub(4096)), 'damaged 0000000001.snapshot');
  held?.close();
  assert.equal(await runScrub(store.scrub(4096)), 'intact');
});

test('concurrent writes, snapshots and compactions cause no false alarm in the scrub', async () => {
  const disk = diskWithoutReadHandles();
  const read = disk.read.bind(disk);
  let reads = 0;
  disk.read = async (...where) => {
    for (let turns = reads++ % 4; turns > 0; turns--) await setImmediate();
    return read(...where).finally(() => setImmediate());
  };
  const store = storeOn(disk, 600);
  await store.load();
  let isWriting = true;
  const results = new Set<string>();
  const scrubs = [40, 300, 4096].map(async (stepBytes) => {
    while (isWriting) results.add(await runScrub(store.scrub(stepBytes)));
  });
  for (let index = 1; index <= 1500; index++) {
    const command = 'x'.repeat(index % 13 === 0 ? 900 : 1);
    await persist(store, { entries: [{ ...entry(index, 1), kind: 'command', command, bytes: 1 }] });
    await setImmediate();
    if (index % 20 > 0) continue;
    await snapshot(store, index);
    store.compact(asLogIndex(index));
  }
  isWriting = false;
  await Promise.all(scrubs);
  assert.deepEqual([...results], ['intact']);
});

test('a missing obsolete segment does not stop the removal of later ones', async () => {
  const disk = diskWithoutReadHandles();
  const store = await openPopulatedStore(disk);
  await snapshot(store, 12);
  assert.ok(disk.files.delete('0000000001.wal') && disk.files.has('0000000002.wal'));
  store.compact(asLogIndex(12));
  await store.close();
  assert.ok(!disk.files.has('0000000002.wal'));
});

test('the scrub accepts a segment whose preallocation was cut short by a full disk', async () => {
  const disk = diskWithoutReadHandles();
  const open = disk.open.bind(disk);
  disk.open = async (name) => ({
    ...(await open(name)),
    ...(name === '0000000002.wal' && { write: () => Promise.reject(systemError('ENOSPC')) }),
  });
  const store = storeOn(disk);
  await store.load();
  await setImmediate();
  assert.equal(disk.files.get('0000000002.wal')?.length, 0);
  assert.equal(await runScrub(store.scrub(4096)), 'intact');
});

test('the scrub retries a single EIO, and does not report I/O, limit or permission errors as corruption', async () => {
  const disk = diskWithoutReadHandles();
  const store = await openPopulatedStore(disk);
  const read = disk.read.bind(disk);
  const scrubWithErrors = (file: string, code: string, times: number): Promise<string> => {
    let remaining = times;
    disk.read = (name, ...part) =>
      name === file && remaining-- > 0 ? Promise.reject(systemError(code)) : read(name, ...part);
    return runScrub(store.scrub(4096));
  };
  for (const file of ['0000000001.wal', '0000000001.snapshot']) {
    assert.equal(await scrubWithErrors(file, 'EIO', 1), 'intact');
    await assert.rejects(scrubWithErrors(file, 'EIO', 100), {
      code: 'EIO',
      path: `/data/n1/${file}`,
    });
    for (const code of ['EMFILE', 'EACCES'])
      await assert.rejects(scrubWithErrors(file, code, 100), { code });
  }
});
