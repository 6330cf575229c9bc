/** The connections reserved for health probes, in virtual time. The limit is eight new and eight active connections. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import type { ListenerKind } from '../../../../src/store/server/net/client.ts';
import { admitClient, clientsOf, FakeSocket } from './fake-clients.ts';

/** Creates a connection registry whose only regular connection is taken by a client with an open call. */
function setUp() {
  const clock = new VirtualClock();
  const clients = clientsOf({ descriptors: () => 1, clock });
  const watcher = admitClient(clients);
  watcher.calls.add(100);
  const connect = (fields: Partial<FakeSocket> = {}, kind: ListenerKind = 'clients') => {
    const socket = Object.assign(new FakeSocket(), fields);
    assert.equal(clients.admit(socket), null);
    return { socket, client: clients.admitToReserve(socket, kind) };
  };
  const flood = (fields: Partial<FakeSocket> = {}) =>
    Array.from({ length: 100 }, () => connect(fields));
  return { clock, clients, watcher, connect, crowd: flood };
}

test('connections reserved for health probes are limited in number, and idle ones do not evict an active probe', async () => {
  const { clock, clients, watcher, connect, crowd: flood } = setUp();
  const [probe, scraper] = [connect(), connect({}, 'metrics')];
  assert.ok(clients.admitCall(probe.client, true));
  const open = flood({ bytesRead: 1 }).filter(({ socket }) => !socket.isClosed);
  await clock.advance(1000);
  assert.equal(open.length, 8);
  assert.deepEqual([probe.socket.isClosed, scraper.socket.isClosed], [false, false]);
  assert.equal((watcher.socket as FakeSocket).isClosed, false);
});

test('a health probe in its handshake is not evicted by silent connections, or by a flood from another host', () => {
  const { connect, crowd: flood } = setUp();
  const near = connect({ bytesRead: 1 });
  flood();
  assert.equal(near.socket.isClosed, false);
  const far = connect({ remoteAddress: '10.0.0.1' });
  flood({ bytesRead: 1 });
  assert.equal(far.socket.isClosed, false);
});

test('health probes that keep reserved connections open are evicted for new ones', () => {
  const { clients, connect } = setUp();
  const probes = Array.from({ length: 10 }, () => {
    const probe = connect();
    clients.admitCall(probe.client, true);
    return probe.socket;
  });
  assert.deepEqual(
    probes.map(({ isClosed }) => isClosed),
    [true, true, ...Array(8).fill(false)],
  );
});

test('a connection accepted above the connection limit cannot make regular calls until another connection closes', () => {
  const { clients, watcher, connect, crowd: flood } = setUp();
  const [first, second] = [connect(), connect()];
  assert.equal(clients.admitCall(first.client, false), false);
  watcher.socket.destroy();
  assert.equal(clients.admitCall(first.client, false), true);
  assert.equal(clients.admitCall(second.client, false), false);
  flood();
  assert.equal(first.socket.isClosed, false);
});

test('a rejected gRPC client that reconnects immediately is throttled, and a later health probe is served before it', async () => {
  const { clock, clients, connect } = setUp();
  const prefacesSent: string[] = [];
  const reconnect = (): void => {
    const { client, socket } = connect();
    clients.schedulePreface(client, () => {
      prefacesSent.push('client');
      clients.admitCall(client, false);
      socket.destroy();
      clock.after(1, reconnect);
    });
  };
  reconnect();
  await clock.advance(1010);
  assert.equal(prefacesSent.splice(0).length, 11);
  const { client } = connect();
  clients.schedulePreface(client, () => prefacesSent.push('probe'));
  await clock.advance(100);
  assert.deepEqual(prefacesSent, ['probe', 'client']);
});

test('a gRPC client that is throttled for too long is disconnected, so that it backs off', async () => {
  const { clock, clients, connect } = setUp();
  clients.admitCall(connect().client, false);
  const arrive = () => {
    const { client, socket } = connect();
    clients.schedulePreface(client, () => {});
    return socket;
  };
  const overtaken = arrive();
  for (let turn = 0; turn < 20; turn++) {
    assert.equal(overtaken.isClosed, false);
    for (let newer = 0; newer < 4; newer++) arrive();
    await clock.advance(100);
  }
  assert.equal(overtaken.isClosed, true);
});
