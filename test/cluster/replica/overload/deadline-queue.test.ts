/** Tests `DeadlineQueue` in front of a simulated server that takes 10 ms per request. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  DeadlineQueue,
  type QueuedRequest,
} from '../../../../src/cluster/replica/overload/deadline-queue.ts';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';

const serviceMs = 10;

interface Request extends QueuedRequest {
  outcome?: string;
  tookMs?: number;
}

function setUp({ isStalled = false, slowUntilMs = 0 } = {}) {
  const clock = new VirtualClock();
  const end = (request: Request, outcome: string): void => {
    request.outcome = outcome;
    request.tookMs = clock.now() - request.startMs;
  };
  const queue = new DeadlineQueue<Request>({ clock, onDrop: end, slowUntilMs: () => slowUntilMs });
  const server = { serviceMs };
  let isBusy = isStalled;
  const serve = (): void => {
    const request = isBusy ? null : queue.take();
    if (request === null) return;
    isBusy = true;
    const takenMs = clock.now();
    clock.after(server.serviceMs, () => {
      end(request, clock.now() <= request.deadlineMs ? 'done' : 'late');
      queue.recordServed(clock.now() - takenMs);
      isBusy = false;
      serve();
    });
  };
  const send = (timeoutMs: number, fields: Partial<QueuedRequest> = {}): Request => {
    const startMs = clock.now();
    const deadlineMs = startMs + timeoutMs;
    const request = { client: 'a', cost: 1, startMs, deadlineMs, latestMs: deadlineMs, ...fields };
    queue.add(request);
    serve();
    return request;
  };
  const burst = (
    count: number,
    timeoutMs: number,
    fields: Partial<QueuedRequest> = {},
  ): Request[] => Array.from({ length: count }, () => send(timeoutMs, fields));
  const flood = async (factor: number, ms: number, timeoutMs = 1000): Promise<Request[]> => {
    const requests: Request[] = [];
    const cancel = clock.every(serviceMs, () => requests.push(...burst(factor, timeoutMs)));
    await clock.advance(ms);
    cancel();
    return requests;
  };
  return { clock, queue, server, send, burst, flood };
}

const outcomesOf = (requests: readonly Request[]): unknown[] =>
  [...new Set(requests.map(({ outcome }) => outcome))].sort();

test('DeadlineQueue serves an entire burst that needs 95 % of the request timeout to drain', async () => {
  const { clock, burst, flood } = setUp();
  const atOnce = burst(95, 1000);
  await clock.advance(1000);
  const spread = await flood(2, 950);
  await clock.advance(1000);
  assert.deepEqual(outcomesOf([...atOnce, ...spread]), ['done']);
});

for (const factor of [2, 6]) {
  test(`at ${factor} times its capacity, DeadlineQueue maintains goodput and begins no request too late`, async () => {
    const { clock, flood } = setUp();
    const requests = await flood(factor, 10_000);
    await clock.advance(1000);
    assert.deepEqual(outcomesOf(requests), ['done', 'overloaded']);
    assert.ok(requests.filter(({ outcome }) => outcome === 'done').length >= 1000);
  });

  test(`at ${factor} times its capacity, DeadlineQueue leaves almost half of each timeout for the response to arrive`, async () => {
    const { flood } = setUp();
    const served = (await flood(factor, 10_000)).filter(({ outcome }) => outcome === 'done');
    assert.ok(Math.max(...served.map(({ tookMs = 0 }) => tookMs)) <= 550);
  });
}

test('DeadlineQueue absorbs bursts again as soon as it is empty after an overload', async () => {
  const { clock, queue, burst, flood } = setUp();
  await flood(6, 3000);
  while (queue.size > 0) await clock.advance(1);
  const requests = burst(95, 1000);
  await clock.advance(1000);
  assert.deepEqual(outcomesOf(requests), ['done']);
});

test('DeadlineQueue serves all periodic bursts once a slow server has recovered', async () => {
  const { clock, server, burst } = setUp();
  const bursts = async (count: number): Promise<Request[]> => {
    const requests: Request[] = [];
    for (let left = count; left > 0; left--) {
      requests.push(...burst(30, 1000));
      await clock.advance(500);
    }
    return requests;
  };
  for (const _ of ['first fault', 'second fault']) {
    server.serviceMs = 200;
    assert.ok(outcomesOf(await bursts(16)).includes('overloaded'));
    server.serviceMs = serviceMs;
    await bursts(2);
    const requests = await bursts(20);
    await clock.advance(1000);
    assert.deepEqual(outcomesOf(requests), ['done']);
  }
});

test('DeadlineQueue rejects no request whose deadline outlasts a stall', async () => {
  const { clock, server, send, burst } = setUp();
  const requests = burst(10, 1000);
  await clock.advance(3 * serviceMs + 1);
  server.serviceMs = 700;
  await clock.advance(serviceMs);
  server.serviceMs = serviceMs;
  const cancel = clock.every(5 * serviceMs, () => requests.push(send(1000)));
  await clock.advance(2000);
  cancel();
  await clock.advance(1000);
  assert.deepEqual(outcomesOf(requests), ['done']);
});

test('under overload, DeadlineQueue serves essential requests and those without a deadline', async () => {
  const { send, flood } = setUp();
  await flood(6, 2000);
  const requests = [send(1000, { isEssential: () => true }), send(Number.POSITIVE_INFINITY)];
  const shed = send(1000);
  await flood(6, 2000);
  assert.deepEqual([outcomesOf(requests), shed.outcome], [['done'], 'overloaded']);
});

test("a flood from one client does not shed other clients' requests or those with long timeouts", async () => {
  const { clock, send, burst, flood } = setUp();
  await flood(6, 5000);
  const other = send(100, { client: 'b' });
  const longTimeoutRequests = burst(500, 10_000);
  await clock.advance(10_000);
  assert.deepEqual(outcomesOf([other, ...longTimeoutRequests]), ['done']);
});

test("DeadlineQueue serves the node's internal requests before client requests", async () => {
  const { clock, send } = setUp();
  for (let client = 0; client < 50; client++) send(1000, { client });
  const internal = send(1000, { client: null });
  await clock.advance(2 * serviceMs);
  assert.equal(internal.outcome, 'done');
});

test('DeadlineQueue skips cancelled requests', async () => {
  const { clock, send, burst } = setUp();
  const call = { isOver: false };
  burst(90, 1000, { call });
  call.isOver = true;
  const next = send(1000);
  await clock.advance(2 * serviceMs);
  assert.equal(next.outcome, 'done');
});

test('during a stall, queued requests time out instead of being rejected as overloaded', async () => {
  const { clock, queue, flood } = setUp({ isStalled: true });
  const requests = await flood(2, 3000);
  await clock.advance(1010);
  assert.deepEqual([outcomesOf(requests), queue.size, queue.cost], [['timedOut'], 0, 0]);
  for (const { tookMs = 0 } of requests) assert.ok(tookMs >= 1000 && tookMs <= 1010);
});

test('DeadlineQueue extends deadlines while large messages are transferring slowly', async () => {
  const { clock, send } = setUp({ isStalled: true, slowUntilMs: 3000 });
  const requests = [2000, 5000].map((latestMs) => send(1000, { latestMs }));
  await clock.advance(5000);
  assert.deepEqual(
    requests.map(({ tookMs }) => tookMs),
    [2000, 3000],
  );
});

test("DeadlineQueue ends a client's round-robin turn after turnCost, or at a request queued during that turn", () => {
  const queue = new DeadlineQueue<QueuedRequest>({
    clock: new VirtualClock(),
    onDrop() {},
    turnCost: 3,
  });
  const add = (client: string): void =>
    queue.add({ client, cost: 1, startMs: 0, deadlineMs: 1, latestMs: 1 });
  for (const client of 'aabbbb') add(client);
  queue.take();
  add('a');
  assert.equal(Array.from({ length: 6 }, () => queue.take()?.client).join(''), 'abbbab');
});
