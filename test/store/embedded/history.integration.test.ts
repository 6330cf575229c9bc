/** Tests that an embedded store compacts its history automatically, and only when space runs out. */

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { test } from 'node:test';
import { startCluster, startStore } from '../../../src/store/embedded/index.ts';
import { hangMs } from '../../support/process.ts';
import { deepTest } from '../../support/tiers.ts';
import { needsSmallDisk, SmallDisk } from '../server/space/small-disk.ts';

const value = 'v'.repeat(10_000);
const quota = '--quota-backend-bytes=200000';
const smallQuota = { timeoutMs: hangMs, flags: [quota] };
const quotaExceeded = { code: 8, message: /database space exceeded/ };

test('an embedded store keeps old revisions until the quota is nearly full, then compacts the oldest', async () => {
  await using cluster = await startCluster(3, smallQuota);
  const { client } = cluster;
  const first = await client.put('k', 'first');
  for (let count = 0; count < 18; count++) await client.put('k', value);
  assert.equal(await client.get('k', { revision: first }), 'first');

  for (let round = 0; round < 10; round++)
    await Promise.all(Array.from({ length: 5 }, () => client.put('k', value)));
  const before = await client.put('k', 'before');
  await client.put('k', 'last');
  assert.equal(await client.get('k', { revision: before }), 'before');
  await assert.rejects(client.get('k', { revision: first }), { code: 11 });
  await (await client.lock('lock')).release();
});

test('if live keys fill the quota of an embedded store, deleting them frees space without a manual compaction', async () => {
  await using store = await startStore(smallQuota);
  const fill = async (): Promise<void> => {
    for (let count = 0; count < 25; count++) await store.client.put(`k/${count}`, value);
  };
  await assert.rejects(fill, quotaExceeded);
  await store.client.delete({ prefix: 'k/' });
  await store.client.put('k', value);
});

test('an embedded store obeys an explicit --auto-compaction-retention, even if the history then fills the quota', async () => {
  await using store = await startStore({
    ...smallQuota,
    flags: [quota, '--auto-compaction-retention=0'],
  });
  const first = await store.client.put('k', 'first');
  const fill = async (): Promise<void> => {
    for (let count = 0; count < 25; count++) await store.client.put('k', value);
  };
  await assert.rejects(fill, quotaExceeded);
  assert.equal(await store.client.get('k', { revision: first }), 'first');
});

deepTest(
  'an embedded store keeps accepting overwrites of one key after the bytes written far exceed its disk size',
  needsSmallDisk,
  async () => {
    const directory = join((await SmallDisk.mount(16)).path, 'data');
    await using store = await startStore({ directory, timeoutMs: hangMs, log() {} });
    for (let count = 0; count < 500; count++)
      await store.client.put('k', randomBytes(50_000).toString('hex'));
  },
);
