/** Tests whether each packet is sent on the main connection, sent on the bulk connection, or dropped. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Lanes } from '../../../src/cluster/transport/lanes.ts';
import { asNodeId } from '../../../src/raft/index.ts';
import { peerMessageKinds } from '../../../src/replica/index.ts';

function setUp() {
  const time = { ms: 0 };
  const link = {
    roundTripMs: 600,
    responseTimeoutMs: 1200,
    waitingBytes: 0,
    backlogMs: 0,
    bytesPerSecond: null,
  };
  const lanes = new Lanes({
    id: 'a',
    clock: { now: () => time.ms },
    measures: (peer) => (peer === 'new' ? null : link),
  });
  const direct = (type: string, bytes = 100) =>
    lanes.choose('b', { kind: 'direct', payload: { type } }, bytes);
  const relayed = (
    origin: string,
    path: readonly string[],
    bytes: number,
    type = 'appendRequest',
  ) => {
    const route = { origin: asNodeId(origin), number: 1, path: path.map(asNodeId) };
    return lanes.choose('c', { kind: 'relayed', ...route, payload: { type } }, bytes);
  };
  return { time, link, lanes, direct, relayed };
}

test('appends, snapshots and commands use the bulk connection, and urgent messages the main one', () => {
  const { direct } = setUp();
  const bulk = [...peerMessageKinds, 'told'].filter((kind) => direct(kind) === 'bulk');
  assert.deepEqual(bulk.sort(), [
    'appendRequest',
    'forwardQuestion',
    'forwardRequest',
    'snapshotRequest',
  ]);
  assert.equal(direct('told', 100_000), 'main');
});

test('a large command result is sent on the bulk connection', () => {
  const { direct } = setUp();
  assert.deepEqual(
    [direct('forwardResponse'), direct('forwardResponse', 100_000)],
    ['main', 'bulk'],
  );
});

test('a small append is not relayed over a new route while a large append is queued on the direct link', () => {
  const { time, link, relayed, lanes } = setUp();
  link.waitingBytes = 100_000;
  assert.equal(relayed('a', ['b'], 100), null);
  time.ms = 4800;
  assert.equal(relayed('a', ['b'], 100), 'bulk');
  lanes.recordOpened('b');
  assert.equal(relayed('a', ['b'], 100), null);
});

test('a large message is relayed only over an established route, and no copy is sent on the direct link', () => {
  const { time, direct, relayed } = setUp();
  assert.deepEqual([relayed('a', ['b'], 100), relayed('a', ['b'], 100_000)], ['bulk', null]);
  assert.equal(relayed('d', ['b'], 100_000), 'bulk', "another node's packet is always relayed");
  time.ms = 4800;
  assert.deepEqual([relayed('a', ['b'], 100_000), relayed('a', [], 100_000)], ['bulk', null]);
  direct('heartbeatRequest');
  assert.equal(relayed('a', ['b'], 100_000), null);
});

test('after a fast direct link has opened, a large message is not relayed before the next link probe can find that link', () => {
  const { time, link, lanes, relayed } = setUp();
  link.responseTimeoutMs = 2;
  lanes.recordOpened('b');
  const laneAt = (ms: number) => {
    time.ms = ms;
    return relayed('a', ['b'], 100_000);
  };
  assert.deepEqual([0, 1100, 2000].map(laneAt), [null, null, 'bulk']);
});

test('a large command result is relayed even over a new route, and no copy is sent on the direct link', () => {
  const { relayed } = setUp();
  assert.equal(relayed('a', ['b'], 100_000, 'forwardResponse'), 'bulk');
  assert.equal(relayed('a', [], 100_000, 'forwardResponse'), null);
});

test('a peer that was never connected directly is assumed to have high latency', () => {
  const { time, link, relayed } = setUp();
  link.responseTimeoutMs = 2;
  const lanes = () => [relayed('a', ['b'], 100_000), relayed('a', ['new'], 100_000)];
  assert.deepEqual(lanes(), [null, null]);
  time.ms = 250;
  assert.deepEqual(lanes(), ['bulk', null]);
  time.ms = 4800;
  assert.deepEqual(lanes(), ['bulk', 'bulk']);
});
