/** Tests the store with etcd3, the most widely used etcd client library for Node.js. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Etcd3, EtcdLockFailedError } from 'etcd3';
import { Members } from './members.ts';

const { ports } = await Members.start(3);

test('npm’s etcd3 works with three members', async () => {
  const client = new Etcd3({ hosts: ports.map((port) => `127.0.0.1:${port}`) });
  await client.put('a/1').value('one');
  await client.put('a/2').value(Buffer.from([0, 255]));
  assert.equal(await client.get('a/1').string(), 'one');
  assert.deepEqual(await client.get('a/2').buffer(), Buffer.from([0, 255]));
  assert.equal(await client.get('a/3').string(), null);
  assert.deepEqual(await client.getAll().prefix('a/').keys(), ['a/1', 'a/2']);
  assert.equal(await client.getAll().prefix('a/').count(), 2);
  const swap = (from: string) =>
    client
      .if('a/1', 'Value', '==', from)
      .then(client.put('a/1').value('two'))
      .else(client.get('a/1'))
      .commit();
  assert.equal((await swap('one')).succeeded, true);
  assert.equal((await swap('one')).succeeded, false);
  assert.equal((await client.delete().prefix('a/')).deleted, '2');
  client.close();
});

test('watches, leases, locks and elections work with npm’s etcd3', async () => {
  const client = new Etcd3({ hosts: ports.map((port) => `127.0.0.1:${port}`) });
  const watcher = await client.watch().prefix('w/').withPreviousKV().create();
  const events: string[] = [];
  const hasSeen = new Promise<void>((resolve) => {
    watcher.on('put', (kv) => events.push(`${kv.key} = ${kv.value}`));
    watcher.on('delete', (kv, before) => {
      events.push(`${kv.key} was ${before?.value}`);
      resolve();
    });
  });
  const lease = client.lease(30);
  await lease.put('w/1').value('leased');
  assert.deepEqual(await client.get('w/1').string(), 'leased');
  await lease.revoke();
  await hasSeen;
  assert.deepEqual(events, ['w/1 = leased', 'w/1 was leased']);
  await watcher.cancel();

  const lock = await client.lock('work').ttl(30).acquire();
  await assert.rejects(client.lock('work').ttl(30).acquire(), EtcdLockFailedError);
  await lock.release();
  await client.lock('work').do(() => undefined);

  const campaign = client.election('leader').campaign('me');
  await new Promise((resolve) => campaign.once('elected', resolve));
  assert.equal(await client.election('leader').leader(), 'me');
  await campaign.resign();
  assert.equal(await client.election('leader').leader(), undefined);
  client.close();
});
