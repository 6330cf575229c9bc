/**
 * Regression: a log batch that was larger than its preallocated segment was not counted against the free space. That
 * write, or the next one, then failed with ENOSPC although the member still had ballast files to delete.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { awaitCallback } from '../../../../src/common/await-callback.ts';
import type { Disk, DiskFile } from '../../../../src/persistence/index.ts';
import { preallocateSegment } from '../../../../src/persistence/log/segment-file.ts';
import { type Host, realHost } from '../../../../src/store/server/host.ts';
import { retryingDisk } from '../../../../src/store/server/space/retrying-disk.ts';
import { openVolumes } from '../../../../src/store/server/space/volume.ts';
import { defaultThresholds as thresholds } from '../../../../src/store/tuning/thresholds.ts';

const segmentBytes = 256 * 1024;

/** A disk that stores only file sizes, and records the writes that fail with ENOSPC. */
function smallDisk(capacityBytes: number) {
  const sizes = new Map<string, number>();
  const failedWrites: string[] = [];
  const freeBytes = (): number => [...sizes.values()].reduce((a, b) => a - b, capacityBytes);
  const noop = async (): Promise<void> => {};
  const open = async (name: string): Promise<DiskFile> => {
    const write: DiskFile['write'] = async (data, position) => {
      const [size, end] = [sizes.get(name) ?? 0, position + data.length];
      if (end - size <= freeBytes()) return void sizes.set(name, Math.max(size, end));
      failedWrites.push(name);
      throw Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
    };
    const persist: DiskFile['persist'] = (data, position, done) =>
      void write(data, position).then(() => done(null), done);
    return { write, persist, sync: noop, close: noop };
  };
  const disk: Partial<Disk> = {
    open,
    list: async () => [...sizes.keys()],
    rename: async (from, to) => void sizes.set(to, sizes.get(from) ?? 0).delete(from),
    remove: async (name) => void sizes.delete(name),
    syncNames: noop,
  };
  return { disk: disk as Disk, freeBytes, failedWrites };
}

/**
 * Creates a disk with one empty, preallocated WAL segment, ballast files the size of nine, and free space for two more.
 */
async function nearlyFullLog() {
  const small = smallDisk(12 * segmentBytes);
  const host: Host = {
    ...realHost,
    files: { ...realHost.files, createDirectory: async () => {} },
    disk: () => small.disk,
    statfs: async () => ({ frsize: 1, blocks: 12 * segmentBytes, bavail: small.freeBytes() }),
  };
  const flags = { dataDir: 'data', walDir: null, thresholds, skipsFsync: false };
  const { log: volume } = await openVolumes(flags, host, () => undefined);
  for (let piece = 0; piece < 9; piece++) await volume.reserve.grow(segmentBytes);
  await volume.measure();
  const disk = retryingDisk(small.disk, volume);
  const { file } = await preallocateSegment(disk, 1, segmentBytes);
  const persist = (bytes: number): Promise<void> =>
    awaitCallback((done) => file.persist(new Uint8Array(bytes), 0, done));
  return { ...small, disk, volume, persist };
}

test('ballast files are deleted before a WAL write that exceeds the free disk space', async () => {
  const { persist, failedWrites } = await nearlyFullLog();
  await persist(4 * segmentBytes);
  assert.deepEqual(failedWrites, []);
});

test('the next WAL segment can be preallocated after a write that overflows the current segment', async () => {
  const { disk, volume, persist, freeBytes, failedWrites } = await nearlyFullLog();
  await persist(3 * segmentBytes);
  await preallocateSegment(disk, 2, segmentBytes / 2);
  assert.deepEqual(failedWrites, []);
  assert.equal(volume.freeBytes, freeBytes());
});

test('a WAL write that fits its preallocated segment uses no free space, and deletes no ballast files', async () => {
  const { volume, persist } = await nearlyFullLog();
  await persist(segmentBytes);
  assert.deepEqual([volume.freeBytes, volume.reserve.bytes], [2 * segmentBytes, 9 * segmentBytes]);
});

test('during startup, a WAL write larger than the free and reserved disk space fails with ENOSPC', async () => {
  const { persist } = await nearlyFullLog();
  await assert.rejects(persist(13 * segmentBytes), { code: 'ENOSPC' });
});
