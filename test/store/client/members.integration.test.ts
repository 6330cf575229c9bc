/** `health` and membership changes, with this store and with etcd. */

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect, type StoreClient } from '../../../src/store/client/index.ts';
import { startCluster, startStore } from '../../../src/store/embedded/index.ts';
import { freePorts } from '../../support/free-ports.ts';
import { hangMs } from '../../support/process.ts';
import { Members } from '../server/members.ts';
import { needsEtcd, startEtcd } from './stores.ts';
import { TcpProxy } from './tcp-proxy.ts';

const longTimeout = { timeoutMs: hangMs };

const namesOf = async (client: StoreClient<string>): Promise<string[]> =>
  (await client.health(longTimeout)).members.map(({ name }) => name).sort();

test('health() reports the leader, and reports no majority on a partitioned leader', async () => {
  await using cluster = await startCluster(3, longTimeout);
  const leader = await cluster.leader();
  using client = connect({ endpoints: [leader.endpoint] });
  const healthy = await client.health(longTimeout);
  assert.deepEqual([healthy.hasMajority, healthy.error], [true, null]);
  assert.ok(healthy.leader !== null && healthy.members.includes(healthy.leader));
  assert.deepEqual(await namesOf(client), ['n1', 'n2', 'n3']);

  await cluster.partition(leader);
  let unhealthy = await client.health();
  while (!unhealthy.hasMajority && unhealthy.members.length === 0)
    unhealthy = await client.health();
  assert.deepEqual(
    [unhealthy.hasMajority, unhealthy.leader, unhealthy.members],
    [false, null, healthy.members],
  );
  assert.equal(unhealthy.error?.mayHaveHappened, false);

  await cluster.heal();
  assert.equal((await client.health(longTimeout)).hasMajority, true);
  client.close();
  const closed = await client.health();
  assert.deepEqual([closed.hasMajority, closed.members, closed.error?.code], [false, [], 1]);
});

test('health() tries another server if one is unresponsive', async () => {
  const [port = 0] = (await Members.start(1)).ports;
  const proxies = [await TcpProxy.start(port), await TcpProxy.start(port)];
  using client = connect({ endpoints: proxies.map(({ endpoint }) => endpoint) });
  await client.health(longTimeout);
  proxies.find(({ isUsed }) => isUsed)?.blackhole();
  while (!(await client.health()).hasMajority);
});

test('addMember and removeMember add and remove a replica as documented', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-members-'));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  const [a = '', b = ''] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const start = (name: string, peers: string) =>
    startStore({ ...longTimeout, name, peers, directory: join(directory, name), log() {} });
  await using first = await start('a', `a=${a}`);
  await first.client.put('k', 'v');
  const added = await first.client.addMember(b);
  assert.deepEqual([added.name, added.peerUrls], ['', [`http://${b}`]]);
  await using second = await start('b', `a=${a},b=${b}`);
  await second.ready;
  assert.equal(await second.client.get('k'), 'v');
  assert.deepEqual(await namesOf(first.client), ['a', 'b']);

  await assert.rejects(first.client.removeMember('c'), { code: 5, message: /among .*b \(\w+\)/ });
  await first.client.removeMember('b');
  assert.equal(await second.ended, null);
  assert.deepEqual(await namesOf(first.client), ['a']);
  const message = /"npx raftwright ctl --endpoints ENDPOINT member add b --peer-urls=/;
  await assert.rejects(start('b', `a=${a},b=${b}`), { code: 'MEMBER_REMOVED', message });
});

test('membership changes are rejected if their arguments are invalid, or the store was started without peers', async () => {
  await using store = await startStore(longTimeout);
  const client = store.client as unknown as {
    [name in 'health' | 'addMember' | 'removeMember']: (...args: unknown[]) => Promise<unknown>;
  };
  await assert.rejects(client.health({ timeoutMs: 0 }), /timeoutMs must be a number above 0/);
  await assert.rejects(client.health({ timeout: 5 }), TypeError);
  await assert.rejects(client.addMember('d'), /a peer address such as/);
  await assert.rejects(client.addMember('d', '127.0.0.1:1'), /unexpected argument/);
  await assert.rejects(client.removeMember(undefined), /a member's name or id/);
  await assert.rejects(client.removeMember(''), /a member's name or id/);
  await assert.rejects(client.addMember('127.0.0.1:1'), { code: 9, message: /without peers/ });
});

test(
  'health() works with etcd, and reports no majority while an added second member has not started',
  needsEtcd,
  async () => {
    using client = connect({ endpoints: [await startEtcd()], ...longTimeout });
    const { hasMajority, leader, members } = await client.health(longTimeout);
    assert.deepEqual([hasMajority, members], [true, [leader]]);
    const [port] = await freePorts(1);
    const added = await client.addMember(`127.0.0.1:${port}`);
    assert.deepEqual(await client.addMember(`127.0.0.1:${port}`), added);
    assert.equal((await client.health()).hasMajority, false);
  },
);

test('a membership change can be retried after a lost response, and updateMember changes a peer address', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-members-'));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  const [a = '', b = '', moved = '', listen = ''] = (await freePorts(4)).map(
    (port) => `127.0.0.1:${port}`,
  );
  const start = (name: string, peers: string, more = {}) =>
    startStore({
      ...longTimeout,
      name,
      peers,
      directory: join(directory, name),
      log() {},
      ...more,
    });
  await using first = await start('a', `a=${a}`, { listen });
  const proxy = await TcpProxy.start(Number(listen.split(':')[1]));
  using client = connect({ endpoints: [proxy.endpoint], ...longTimeout });

  proxy.dropResponseTo(/MemberAdd/);
  await assert.rejects(client.addMember(b), { mayHaveHappened: true });
  const { id } = await first.client.addMember(b);
  await using second = await start('b', `a=${a},b=${b}`);
  await second.ready;
  assert.equal((await client.addMember(b)).id, id);
  await assert.rejects(first.client.addMember(b), /already exists/);

  await assert.rejects(client.updateMember('b', a), /already exists/);
  await assert.rejects(client.updateMember('c', moved), { code: 5 });
  assert.deepEqual((await client.updateMember('b', moved)).peerUrls, [`http://${moved}`]);
  await second.stop();
  await using third = await start('b', `a=${a},b=${moved}`);
  await third.client.put('k', 'v');
  assert.equal((await client.updateMember(id, moved)).name, 'b');

  proxy.dropResponseTo(/MemberRemove/);
  await assert.rejects(client.removeMember('b'), { mayHaveHappened: true });
  await client.removeMember('b');
  await first.client.removeMember(id);
  assert.deepEqual(await namesOf(client), ['a']);
});

test('two concurrent identical addMember or removeMember calls both succeed, and take effect once', async () => {
  const [port] = (await Members.start(1)).ports;
  using client = connect({ endpoints: [`127.0.0.1:${port}`], ...longTimeout });
  const address = `127.0.0.1:${await freePorts(1)}`;
  const [one, other] = await Promise.all([client.addMember(address), client.addMember(address)]);
  assert.deepEqual(one, other);
  await Promise.all([client.removeMember(one.id), client.removeMember(one.id)]);
  assert.deepEqual(await namesOf(client), ['n0']);
});
