import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { PooledReads, type Read } from '../../src/persistence/disk/pooled-reads.ts';
import { createRandom, nextInteger } from '../../src/raft/index.ts';

const blockBytes = 4096;
const regionBytes = 256 * 1024;
const block = Uint8Array.of(7);

/** A fake file that records which regions are prefetched. Prefetches fail, which must not affect normal reads. */
function createFile(): { read: Read; regions: number[] } {
  const regions: number[] = [];
  const read: Read = async (offset, length) => {
    if (length === blockBytes) return block;
    regions.push(offset / regionBytes);
    throw new Error('EIO');
  };
  return { read, regions };
}

test('a file region is prefetched on its third read, and again after the read counts reset', async () => {
  const reads = new PooledReads();
  const [hot, other] = [createFile(), createFile()];
  const readIn = async ({ read }: typeof hot, times: number): Promise<void> => {
    for (let at = 0; at < times; at++)
      assert.equal(await reads.run(read, 5 * regionBytes + at, blockBytes), block);
  };
  await readIn(hot, 2);
  await readIn(other, 2);
  assert.deepEqual([hot.regions, other.regions], [[], []]);
  await readIn(hot, 1000);
  assert.deepEqual(hot.regions, [5]);
  await readIn(hot, 4000);
  assert.deepEqual(hot.regions, [5, 5]);
});

test('a region counts as cached for 10 s after each successful prefetch', async () => {
  let nowMs = 0;
  const reads = new PooledReads(() => nowMs);
  const read: Read = async () => block;
  const failing = createFile().read;
  for (; nowMs <= 10_000; nowMs += 10_000) {
    for (let count = 0; count < 3; count++) {
      assert.equal(reads.isCached(read, 0, blockBytes), false);
      await reads.run(read, 0, blockBytes);
      await reads.run(failing, 0, blockBytes);
    }
    assert.equal(reads.isCached(read, 0, regionBytes), true);
    assert.equal(reads.isCached(read, 1, regionBytes), false, 'the next region was not prefetched');
    assert.equal(reads.isCached(failing, 0, blockBytes), false);
  }
});

test('reads that spread over 10 GB cause little read-ahead', async () => {
  const reads = new PooledReads();
  const { read, regions } = createFile();
  const random = createRandom(1);
  const count = 20_000;
  for (let at = 0; at < count; at++)
    await reads.run(read, blockBytes * nextInteger(random, 0, 2_500_000), blockBytes);
  assert.ok(regions.length * regionBytes < 0.2 * count * blockBytes, `${regions.length} regions`);
});

test('pooled reads queue in order for one of 16 slots, and a failed read frees its slot', async () => {
  const reads = new PooledReads();
  const started: number[] = [];
  let [running, maxRunning] = [0, 0];
  const read: Read = async (offset) => {
    started.push(offset);
    maxRunning = Math.max(maxRunning, ++running);
    await setImmediate();
    running--;
    throw new Error('EIO');
  };
  const offsets = Array.from({ length: 100 }, (_, at) => at * regionBytes);
  await Promise.all(offsets.map((at) => assert.rejects(reads.run(read, at, blockBytes), /EIO/)));
  assert.deepEqual([maxRunning, started], [16, offsets]);
});
