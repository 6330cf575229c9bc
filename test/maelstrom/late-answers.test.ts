/** A node that was paused does not answer clients that have left meanwhile. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../src/lab/testbed/virtual-clock.ts';
import { lastAnswerMs } from '../../src/maelstrom/client-timeout.ts';
import type { MaelstromMessage } from '../../src/maelstrom/message.ts';
import { MaelstromNode } from '../../src/maelstrom/node.ts';
import { serveWorkload } from '../../src/maelstrom/serve-workload.ts';
import type { Clock } from '../../src/replica/index.ts';
import { MemoryStore } from '../../src/storage/memory.ts';
import { workloadNamed } from './workloads/workload-cluster.ts';

/** What a node without a quorum answers to a read, when it stands still for so long after it. */
async function answerAfter(
  workload: string,
  standstillMs: number,
  requestTimeoutMs?: number,
): Promise<unknown> {
  const virtual = new VirtualClock();
  let lostMs = 0;
  const clock: Clock = {
    now: () => virtual.now() + lostMs,
    after: (ms, action) => virtual.after(ms, action),
    every: (ms, action) => virtual.every(ms, action),
    defer: (action) => virtual.defer(action),
  };
  const sent: MaelstromMessage[] = [];
  const sink = { bufferedBytes: 0, push: (it: MaelstromMessage) => sent.push(it), flush() {} };
  const node = new MaelstromNode({ sink, clock, log: () => {} });
  serveWorkload(node, workloadNamed(workload), {
    createStore: () => new MemoryStore(),
    seed: 1,
    clock,
    ...(requestTimeoutMs === undefined ? {} : { requestTimeoutMs }),
  });
  const ask = (msgId: number, body: object): void =>
    node.receive({ src: 'c1', dest: 'n0', body: { type: 'read', ...body, msg_id: msgId } });
  ask(1, { type: 'init', node_id: 'n0', node_ids: ['n0', 'n1', 'n2'] });
  await virtual.advance(100);
  ask(2, { key: 1 });
  await virtual.advance(100);
  lostMs = standstillMs;
  await virtual.advance(100);
  return sent.find(({ body }) => body.in_reply_to === 2)?.body['code'];
}

test('an answer that would come too late is not sent', async () => {
  assert.equal(await answerAfter('g-set', 1000), undefined, 'it still tries');
  assert.equal(await answerAfter('g-set', 4600), 11);
  assert.equal(await answerAfter('g-set', 6000), undefined);
  assert.equal(await answerAfter('lin-kv', 6000), 11, 'whose clients stay');
  assert.equal(await answerAfter('g-set', 9100, 9000), 11, 'a patient client is answered');
});

test('on a starved machine, half of the time is left for delays in Maelstrom', () => {
  assert.equal(lastAnswerMs('g-set', 0.9), 4900);
  assert.equal(lastAnswerMs('g-set', 1), 2500);
  assert.equal(lastAnswerMs('lin-kv', 1), Number.POSITIVE_INFINITY);
});
