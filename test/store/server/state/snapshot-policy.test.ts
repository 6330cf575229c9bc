/** Which snapshots a member skips. */

import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { asLogIndex, defaultSettings, type RaftView } from '../../../../src/raft/index.ts';
import { SnapshotPolicy } from '../../../../src/store/server/state/snapshot-policy.ts';
import { hangMs } from '../../../process.ts';
import { Members, post } from '../members.ts';

/** A member with entries of 100 bytes, a snapshot count of 50, and 100,000 bytes for its keys. */
function member(loadedIndex = 0) {
  const store = { bytes: 0, isOnDisk: false };
  const log = { entries: [] as { bytes: number }[], baseIndex: loadedIndex };
  const snapshots = { latest: loadedIndex === 0 ? null : { index: loadedIndex } };
  const settings = { ...defaultSettings, snapshotEntries: 50 };
  const policy = new SnapshotPolicy({ store }, 100_000);
  policy.observer.onLoaded({ log, snapshots, settings } as unknown as RaftView, null as never);
  /** Applies ten entries, and returns whether a snapshot is taken then. */
  const grow = (bytes: number): boolean => {
    log.entries.push(...Array.from({ length: 10 }, () => ({ bytes: 100 })));
    store.bytes += bytes;
    const index = log.baseIndex + log.entries.length;
    if (!policy.wants(asLogIndex(index))) return false;
    snapshots.latest = { index };
    // Some entries before its end stay.
    log.baseIndex += log.entries.splice(0, log.entries.length - 3).length;
    return true;
  };
  return { store, grow };
}

test('a snapshot is skipped while the store has grown by as much as the log since the last one', () => {
  const { grow } = member();
  assert.deepEqual([1000, 1500, 499].map(grow), [false, false, true]);
  assert.deepEqual([1000, 1000, -500].map(grow), [false, false, true]);
});

test('none is skipped at the snapshot count', () => {
  const { grow } = member();
  assert.deepEqual([2000, 2000, 2000, 2000, 2000].map(grow), [false, false, false, false, true]);
});

test('none is skipped on disk, with half of the memory full, or first after a loaded one', () => {
  const moved = member();
  moved.store.isOnDisk = true;
  assert.equal(moved.grow(2000), true);
  assert.deepEqual([50_000, 1000].map(member().grow), [false, true]);
  assert.deepEqual([2000, 2000].map(member(70).grow), [true, false]);
});

test('a member keeps its log while it only grows, and takes a snapshot after a compaction', async () => {
  const members = await Members.start(1);
  const [port] = members.ports;
  const value = Buffer.alloc(1024 * 1024, 'v').toString('base64');
  const key = btoa('key');
  const put = async (count: number): Promise<void> => {
    for (let at = 0; at < count; at++) await post(port, 'kv/put', { key, value });
  };
  const hasSnapshot = (): boolean =>
    readdirSync(members.directoryOf(0)).some((name) => name.endsWith('.snapshot'));
  await put(40);
  await members.kill(0);
  await members.restart(0);
  const { body } = await post(port, 'kv/range', { key, revision: 2, keys_only: true });
  assert.equal(body['count'], '1');
  assert.equal(hasSnapshot(), false);
  await post(port, 'kv/compaction', { revision: 41, physical: true });
  // The next one is due before the store fills half of its memory.
  await put(40);
  const deadlineMs = performance.now() + hangMs;
  while (!hasSnapshot() && performance.now() < deadlineMs) await setTimeout(20);
  assert.ok(hasSnapshot());
});
