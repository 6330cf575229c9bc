/** Operations start at the given rate, even with coarse timers. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  LinKvWorkload,
  linKvProtocol,
  type Operation,
} from '../../../../src/lab/check/workloads/lin-kv.ts';
import {
  MaelstromNetwork,
  ReceiverGone,
} from '../../../../src/lab/model/network/maelstrom-network.ts';
import { Rng } from '../../../../src/lab/model/rng.ts';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import type { Completion } from '../../../../src/lab/model/workload/client-operation.ts';
import { Load } from '../../../../src/lab/model/workload/load.ts';
import type { Body } from '../../../../src/maelstrom/message.ts';
import type { Clock } from '../../../../src/replica/index.ts';

interface Conditions {
  readonly rate: number;
  readonly concurrency: number;
  /** The node's response time. */
  readonly answerMs: number;
  /** The blocking time needed to start an operation. */
  readonly startMs?: number;
  /** The non-blocking duration of `beforeStart`. */
  readonly beforeStartMs?: number;
}

/** Returns the number of operations started in each second. */
async function startsEachSecond(conditions: Conditions): Promise<number[]> {
  const { rate, concurrency, answerMs, startMs = 0, beforeStartMs } = conditions;
  const virtual = new VirtualClock();
  let startingMs = 0;
  // Imitate Node.js timers, which round delays up to whole milliseconds and fire late.
  const clock: Clock = {
    now: () => virtual.now() + startingMs,
    after: (ms, action) => virtual.after(Math.ceil(ms) + 1, action),
    every: (ms, action) => virtual.every(ms, action),
    defer: (action) => virtual.defer(action),
  };
  const network = new MaelstromNetwork({
    clock: virtual,
    rng: new Rng(1),
    latency: { meanMs: 0, distribution: 'constant' },
    onEvent: () => {},
  });
  let served = 0;
  network.add('n1', 'server', ({ message: { src, dest, body } }) => {
    const reply = { type: 'write_ok', in_reply_to: body.msg_id ?? 0 };
    // No two operations start at the same time.
    virtual.after(answerMs + 0.001 * (served++ % 10), () =>
      network.send({ src: dest, dest: src, body: reply }),
    );
  });
  const starts: number[] = [];
  const workload = new LinKvWorkload(1, concurrency, new Rng(3));
  new Load<Operation, Completion, Body>({
    clock,
    network,
    rng: new Rng(2),
    nodes: ['n1'],
    concurrency,
    rate,
    clientTimeoutMs: 1000,
    workload: {
      next: (client) => {
        startingMs += startMs;
        return { f: 'write', key: workload.next(client).key, value: 1 };
      },
      replaceProcess: () => {},
    },
    protocol: linKvProtocol,
    beforeStart:
      beforeStartMs === undefined ? undefined : (start) => virtual.after(beforeStartMs, start),
    history: {
      invoke: (timeMs) => {
        const second = Math.floor(timeMs / 1000);
        starts[second] = (starts[second] ?? 0) + 1;
      },
      complete: () => {},
    },
    onMalformedReply: (_node, problem) => assert.fail(problem),
  });
  await virtual.advance(3000);
  return starts.slice(0, 3);
}

test('the load generator sustains its rate when requests are due more often than timers can fire', async () => {
  const starts = await startsEachSecond({ rate: 4000, concurrency: 100, answerMs: 5 });
  for (const count of starts) assert.ok(count > 3800 && count < 4200, `${starts} a second`);
});

test('the load generator sustains its rate even if starting an operation takes time', async () => {
  const starts = await startsEachSecond({
    rate: 4000,
    concurrency: 100,
    answerMs: 5,
    startMs: 0.05,
  });
  for (const count of starts) assert.ok(count > 3800 && count < 4200, `${starts} a second`);
});

test('the load generator runs beforeStart hooks one at a time', async () => {
  const starts = await startsEachSecond({
    rate: 4000,
    concurrency: 100,
    answerMs: 5,
    beforeStartMs: 1,
  });
  for (const count of starts) assert.ok(count > 990 && count <= 1001, `${starts} a second`);
  const slow = { rate: 100, concurrency: 10, answerMs: 5, beforeStartMs: 1 };
  for (const count of await startsEachSecond(slow)) assert.ok(count > 80 && count < 120);
});

test('the load generator sends fewer requests to a slow system, and does not catch up in a burst', async () => {
  const starts = await startsEachSecond({ rate: 4000, concurrency: 10, answerMs: 100 });
  for (const count of starts) assert.ok(count > 95 && count <= 110, `${starts} a second`);
});

test('at an unlimited rate, clients send the next request as soon as they get a reply', async () => {
  const starts = await startsEachSecond({ rate: 1e9, concurrency: 10, answerMs: 4 });
  for (const count of starts) assert.ok(count > 2480 && count <= 2510, `${starts} a second`);
});

test('each client sends its final operations sequentially, regardless of earlier outcomes', async () => {
  const clock = new VirtualClock();
  const network = new MaelstromNetwork({
    clock,
    rng: new Rng(1),
    latency: { meanMs: 0, distribution: 'constant' },
    onEvent: () => {},
  });
  for (const node of ['n1', 'n2']) {
    network.add(node, 'server', ({ message: { src, dest, body } }) => {
      const reply = { type: 'write_ok', in_reply_to: body.msg_id ?? 0 };
      // The second node never answers.
      if (dest === 'n1') network.send({ src: dest, dest: src, body: reply });
    });
  }
  const events: string[] = [];
  const write = (value: number): Operation => ({ f: 'write', key: 0, value });
  const load = new Load<Operation, Completion, Body>({
    clock,
    network,
    rng: new Rng(2),
    nodes: ['n1', 'n2'],
    concurrency: 3,
    rate: 0,
    clientTimeoutMs: 1000,
    workload: {
      next: () => assert.fail('the rate is 0'),
      replaceProcess: (client) => void events.push(`client ${client} is replaced`),
      completed: (client, { value }, { type }) =>
        void events.push(`client ${client} is told that ${value} ended ${type}`),
    },
    protocol: linKvProtocol,
    history: {
      invoke: (ms, process, { value }) =>
        void events.push(`${ms} ms: process ${process} asks ${value}`),
      complete: () => {},
    },
    onMalformedReply: (_node, problem) => assert.fail(problem),
  });
  await load.finish();
  const finished = load.runOnAllClients((client) =>
    client === 2 ? [] : [write(client), write(client + 10)],
  );
  await clock.advance(3000);
  await finished;
  assert.deepEqual(events, [
    '0 ms: process 0 asks 0',
    '0 ms: process 1 asks 1',
    'client 0 is told that 0 ended ok',
    '0 ms: process 0 asks 10',
    'client 0 is told that 10 ended ok',
    'client 1 is told that 1 ended info',
    'client 1 is replaced',
    '1000 ms: process 4 asks 11',
    'client 1 is told that 11 ended info',
    'client 1 is replaced',
  ]);
});

/** A node whose replies the test triggers, and a client with a timeout of 1 s. */
function manualReplyNode(replacesClients: boolean) {
  const clock = new VirtualClock();
  const network = new MaelstromNetwork({
    clock,
    rng: new Rng(1),
    latency: { meanMs: 0, distribution: 'constant' },
    onEvent: () => {},
  });
  const answers: (() => void)[] = [];
  network.add('n1', 'server', ({ message: { src, dest, body } }) => {
    const reply = { type: 'write_ok', in_reply_to: body.msg_id ?? 0 };
    answers.push(() => network.send({ src: dest, dest: src, body: reply }));
  });
  const clients: string[] = [];
  const load = new Load<Operation, Completion, Body>({
    clock,
    network,
    rng: new Rng(2),
    nodes: ['n1'],
    concurrency: 1,
    rate: 0,
    clientTimeoutMs: 1000,
    replacesClients,
    workload: { next: () => assert.fail('the rate is 0'), replaceProcess: () => {} },
    protocol: linKvProtocol,
    history: {
      invoke: (_ms, _process, _operation, client) => void clients.push(client),
      complete: () => {},
    },
    onMalformedReply: (_node, problem) => assert.fail(problem),
  });
  const write: Operation = { f: 'write', key: 0, value: 1 };
  return { clock, answers, clients, write: () => load.runOnAllClients(() => [write]) };
}

test('replying to a client that has timed out and been replaced throws ReceiverGone', async () => {
  const { clock, answers, clients, write } = manualReplyNode(true);
  void write();
  await clock.advance(1200);
  // The timed-out client is closed and replaced only when its next request is due.
  answers[0]?.();
  void write();
  assert.deepEqual(clients, ['c1', 'c2']);
  assert.throws(
    () => answers[0]?.(),
    /^ReceiverGone: n1 answered c1 200 ms after the client had given up$/,
  );
  answers[1]?.();
  await clock.advance(0);
  void write();
  assert.throws(() => answers[0]?.(), ReceiverGone);
  assert.deepEqual(clients, ['c1', 'c2', 'c2'], 'a client that got a reply is not replaced');
  answers[1]?.();
});

test('without replacesClients, a client ignores a reply that arrives after its timeout', async () => {
  const { clock, answers, clients, write } = manualReplyNode(false);
  void write();
  await clock.advance(1200);
  void write();
  answers[0]?.();
  assert.deepEqual(clients, ['c1', 'c1']);
});
