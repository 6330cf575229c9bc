/** Tests `DeadlineQueue` in front of a simulated server that takes 10 ms per request. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../src/lab/model/time/virtual-clock.ts';
import { DeadlineQueue, type QueuedRequest } from '../../../src/replica/overload/deadline-queue.ts';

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
  let isBusy = isStalled;
  const serve = (): void => {
    const request = isBusy ? null : queue.take();
    if (request === null) return;
    isBusy = true;
    clock.after(serviceMs, () => {
      end(request, clock.now() <= request.deadlineMs ? 'done' : 'late');
      queue.recordServed(1, serviceMs);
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
  return { clock, queue, send, burst, flood };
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
  test(`at ${factor} times its capacity, DeadlineQueue maintains goodput and rejects excess requests on arrival`, async () => {
    const { clock, flood } = setUp();
    const onset = await flood(factor, 3000);
    const steady = await flood(factor, 10_000);
    await clock.advance(200);
    assert.deepEqual(outcomesOf([...onset, ...steady]), ['done', 'overloaded']);
    assert.ok(steady.filter(({ outcome }) => outcome === 'done').length >= 990);
    for (const { outcome, tookMs = 0 } of steady)
      assert.ok(tookMs <= (outcome === 'done' ? 150 : 0));
  });
}

test('DeadlineQueue absorbs bursts again after an overload has ended', async () => {
  const { clock, burst, flood } = setUp();
  await flood(6, 3000);
  await clock.advance(1000);
  const requests = burst(95, 1000);
  await clock.advance(1000);
  assert.deepEqual(outcomesOf(requests), ['done']);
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
