/** Tests that a node does not reply to clients that timed out while their requests waited, or the node was paused or down. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import type { LinKvOptions } from '../../src/maelstrom/lin-kv.ts';
import type { Body, MaelstromMessage } from '../../src/maelstrom/message.ts';
import { MaelstromNode } from '../../src/maelstrom/node.ts';
import { RequestAge } from '../../src/maelstrom/quirks/request-age.ts';
import { serveWorkload } from '../../src/maelstrom/serve-workload.ts';
import { MemoryStore } from '../../src/persistence/memory.ts';
import { type Clock, realClock } from '../../src/replica/index.ts';
import { workloadNamed } from './workloads/workload-cluster.ts';

interface PausableNode {
  ask(msgId: number, body: object, id?: number): void;
  hearFromPeer(): void;
  wait(ms: number): Promise<void>;
  pause(ms: number): void;
  replyTo(msgId: number): Body | undefined;
}

/** Starts a node whose `init` message has the ID 100, so that lower IDs count as sent before `init`. */
async function start(
  workload: string,
  nodeIds: readonly string[],
  options: Pick<LinKvOptions, 'requestTimeoutMs' | 'isUnderMaelstrom'>,
  duringInit: (ask: PausableNode['ask']) => void = () => {},
): Promise<PausableNode> {
  const virtual = new VirtualClock();
  let pausedMs = 0;
  const clock: Clock = {
    now: () => virtual.now() + pausedMs,
    after: (ms, action) => virtual.after(ms, action),
    every: (ms, action) => virtual.every(ms, action),
    defer: (action) => virtual.defer(action),
  };
  const sent: MaelstromMessage[] = [];
  const sink = { bufferedBytes: 0, push: (it: MaelstromMessage) => sent.push(it), flush() {} };
  const node = new MaelstromNode({ sink, clock, log: () => {} });
  const createStore = () => new MemoryStore<never>();
  serveWorkload(node, workloadNamed(workload), { createStore, seed: 1, clock, ...options });
  const ask = (msgId: number, body: object, id = 101): void =>
    node.receive({ id, src: 'c1', dest: 'n0', body: { type: 'read', ...body, msg_id: msgId } });
  ask(1, { type: 'init', node_id: 'n0', node_ids: nodeIds }, 100);
  duringInit(ask);
  await virtual.advance(100);
  return {
    ask,
    hearFromPeer: () =>
      node.receive({ src: 'n1', dest: 'n0', body: { type: 'newerTerm', term: 0 } }),
    wait: (ms) => virtual.advance(ms),
    pause: (ms) => {
      pausedMs += ms;
    },
    replyTo: (msgId) => sent.find(({ body }) => body.in_reply_to === msgId)?.body,
  };
}

/** Sends a read to a node that has no quorum, pauses the node, and returns its reply, if any. */
async function errorCodeAfterPause(
  workload: string,
  pauseMs: number,
  requestTimeoutMs?: number,
): Promise<unknown> {
  const options = requestTimeoutMs === undefined ? {} : { requestTimeoutMs };
  const node = await start(workload, ['n0', 'n1', 'n2'], options);
  node.ask(2, { key: 1 });
  await node.wait(100);
  node.pause(pauseMs);
  await node.wait(100);
  return node.replyTo(2)?.['code'];
}

test('a reply is dropped if it would arrive after the client has timed out', async () => {
  assert.equal(await errorCodeAfterPause('g-set', 1000), undefined, 'the node is still retrying');
  assert.equal(await errorCodeAfterPause('g-set', 4600), 11);
  assert.equal(await errorCodeAfterPause('g-set', 6000), undefined);
  assert.equal(await errorCodeAfterPause('lin-kv', 6000), 11, 'lin-kv replies however late it is');
  assert.equal(
    await errorCodeAfterPause('g-set', 9100, 9000),
    11,
    'a longer request timeout extends the cutoff',
  );
});

test('a request that waited during a long pause is not answered, but later ones are', async () => {
  for (const [workload, isUnderMaelstrom, pauseMs, isAnswered] of [
    ['g-set', true, 6000, false],
    ['g-set', true, 3000, true],
    ['g-set', false, 6000, true],
    ['unique-ids', true, 6000, true],
  ] as const) {
    const node = await start(workload, ['n0'], { isUnderMaelstrom });
    const request = { type: workload === 'g-set' ? 'read' : 'generate' };
    node.pause(pauseMs);
    node.ask(2, request);
    await node.wait(600);
    node.ask(3, request);
    await node.wait(600);
    assert.equal(node.replyTo(2) !== undefined, isAnswered, `${workload}, ${pauseMs} ms`);
    assert.equal(node.replyTo(3)?.type, `${request.type}_ok`);
  }
});

test('a request that Maelstrom queued while the node was down is not answered', async () => {
  for (const isUnderMaelstrom of [true, false]) {
    const node = await start('g-set', ['n0'], { isUnderMaelstrom });
    node.ask(2, {}, 99);
    node.ask(3, {}, 101);
    await node.wait(600);
    assert.equal(node.replyTo(2)?.type, isUnderMaelstrom ? undefined : 'read_ok');
    assert.equal(node.replyTo(3)?.type, 'read_ok');
  }
});

test('a request that arrives before the node has started is not answered, because its age is unknown', async () => {
  for (const isUnderMaelstrom of [true, false]) {
    const node = await start('g-set', ['n0'], { isUnderMaelstrom }, (ask) => ask(2, {}));
    node.ask(3, {});
    await node.wait(600);
    assert.equal(node.replyTo(2)?.type, isUnderMaelstrom ? undefined : 'read_ok');
    assert.equal(node.replyTo(3)?.type, 'read_ok');
  }
});

test('after a pause of any length, a request that may have waited fails before its client gives up', async () => {
  for (const pauseMs of [0, 200, 450, 650, 950, 1500, 4000]) {
    const node = await start('g-set', ['n0', 'n1', 'n2'], { isUnderMaelstrom: true });
    await node.wait(1000);
    node.pause(pauseMs);
    await node.wait(100);
    node.ask(2, {});
    await node.wait(4900 - 100 - pauseMs);
    assert.equal(node.replyTo(2)?.['code'], 11, `a pause of ${pauseMs} ms`);
  }
});

/** Returns after how long a node without a quorum answers a request that follows a gap in its input; null if never. */
async function replyMsAfterGap(gapMs: number, isEndedByPeer: boolean): Promise<number | null> {
  const node = await start('g-set', ['n0', 'n1', 'n2'], { isUnderMaelstrom: true });
  node.hearFromPeer();
  await node.wait(gapMs);
  if (isEndedByPeer) node.hearFromPeer();
  node.ask(2, {});
  for (let ms = 0; ms < 6000; ms += 10) {
    if (node.replyTo(2) !== undefined) return ms;
    await node.wait(10);
  }
  return null;
}

test("a request that may have waited behind a peer's message is answered before its client gives up", async () => {
  for (const gapMs of [100, 700, 1000]) {
    const replyMs =
      (await replyMsAfterGap(gapMs, true)) ?? assert.fail(`no reply after ${gapMs} ms`);
    assert.ok(gapMs + replyMs <= 4900, `${gapMs} + ${replyMs} ms`);
    assert.ok(gapMs + replyMs >= 4500, 'the node uses the time that it has');
  }
});

test('on a fast network, a request just after a long partition is answered', async () => {
  assert.equal(await replyMsAfterGap(6000, true), 3850);
});

test('on a slow network, a request may have waited for a whole long gap, or for a pause before it', async () => {
  const clock = new VirtualClock();
  const slow = new RequestAge(clock, () => 2000);
  await clock.advance(6000);
  slow.recordInput(true);
  assert.equal(slow.earliestSentMs, 0);

  let nowMs = 0;
  const paused = new RequestAge({ ...realClock, now: () => nowMs, every: () => () => {} }, () => 0);
  nowMs = 6000;
  paused.recordInput(true);
  assert.equal(paused.earliestSentMs, 0);
});

test('a request to an idle node gets the whole timeout', async () => {
  assert.equal(await replyMsAfterGap(6000, false), 4500);
});
