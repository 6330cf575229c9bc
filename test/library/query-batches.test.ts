/** Queries that arrive together share a request to the replica, but keep their own outcomes. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import { emptyText, stringAsText } from '../../src/library/machine/text.ts';
import { QueryBatches } from '../../src/library/node/query-batches.ts';
import { asLogIndex } from '../../src/raft/index.ts';
import { advanceUntilSettled, leaderOf, type SumOptions, startSumCluster } from './cluster.ts';

/** Batches on a replica that answers in the next turn. A query is the number of milliseconds that it takes. */
function startBatches() {
  const clock = new VirtualClock();
  const sizes: number[] = [];
  let workMs = 0;
  let answered = 0;
  const batches = new QueryBatches<number>({
    clock: { now: () => workMs, defer: (action) => clock.defer(action) },
    answer(request) {
      workMs += 'query' in request ? request.query : 0;
      return stringAsText(String(++answered));
    },
    replica: {
      submit: (operation, _limits, _startMs, done) =>
        clock.defer(() => {
          const before = answered;
          if (operation.kind === 'query' && 'run' in operation.query) operation.query.run();
          sizes.push(answered - before);
          done({ kind: 'done', result: emptyText, index: asLogIndex(1) });
        }),
    },
  });
  /** Returns the number of queries that each request to the replica has answered. */
  async function send(count: number, queryMs: number, gapMs = 0): Promise<number[]> {
    const results = new Set<unknown>();
    for (let at = 0; at < count; at++) {
      const request = { query: queryMs, failure: null };
      batches.add(
        { request, done: (outcome) => results.add(outcome.kind === 'done' && outcome.result) },
        { timeoutMs: 1000, limitMs: 1000 },
        at * gapMs,
      );
    }
    await clock.advance(1);
    assert.equal(results.size, count);
    assert.equal(batches.uncounted, 0);
    return sizes.splice(0);
  }
  return send;
}

test('quick queries share a request, slow ones go alone, and batching resumes after them', async () => {
  const send = startBatches();
  await send(1, 0);
  assert.deepEqual(await send(100, 0), [100]);
  assert.deepEqual(await send(5, 1), [2, 1, 1, 1]);
  assert.deepEqual(await send(3, 1), [1, 1, 1]);
  await send(1, 0);
  assert.deepEqual(await send(1500, 0), [1024, 476]);
});

test('queries that a busy caller submits milliseconds apart do not share a deadline', async () => {
  const send = startBatches();
  await send(1, 0);
  assert.deepEqual(await send(4, 0, 0.4), [3, 1]);
});

/** A cluster whose leader has answered a query, so that it batches the next ones. */
async function startBatchingCluster(overrides: Partial<SumOptions> = {}) {
  const cluster = await startSumCluster(overrides);
  const settle = <T>(promise: Promise<T>): Promise<T> =>
    advanceUntilSettled(cluster.clock, promise);
  await settle(Promise.all(cluster.nodes.map((node) => node.command(1))));
  const leader = leaderOf(cluster);
  await settle(leader.query('sum'));
  return { ...cluster, leader, settle };
}

const sum = { kind: 'query', query: 'sum' } as const;

test('a query that throws fails alone, and the observer hears of each query', async () => {
  const reported: string[] = [];
  const observer = { onAnswered: (kind: string) => void reported.push(kind) };
  const { leader, settle } = await startBatchingCluster({ observer });
  reported.length = 0;
  const queries = (['sum', 'nonsense', 'sum'] as const).map((query) => leader.query(query));
  assert.deepEqual(await settle(Promise.all(queries.map((query) => query.catch(String)))), [
    3,
    'RangeError: no such question',
    3,
  ]);
  assert.deepEqual(reported, ['query', 'query', 'query']);
});

test('queries that arrive together keep their own timeouts', async () => {
  const { clock, network, leader } = await startBatchingCluster();
  network.isolate(leader.id);
  const ended: number[] = [];
  for (const timeoutMs of [3000, 100, 3000])
    void leader.submit(sum, { timeoutMs }).then(() => ended.push(timeoutMs));
  await clock.advance(2000);
  assert.deepEqual(ended, [100]);
  await clock.advance(1100);
  assert.deepEqual(ended, [100, 3000, 3000]);
});

test('each query of a batch counts towards maxOpenRequests', async () => {
  const { leader, settle } = await startBatchingCluster({ maxOpenRequests: 3 });
  for (let round = 0; round < 2; round++) {
    const pending = [sum, sum, sum, sum, { kind: 'command', command: 1 } as const];
    const outcomes = await settle(Promise.all(pending.map((it) => leader.submit(it))));
    assert.deepEqual(
      outcomes.map((outcome) => (outcome.kind === 'done' ? 'done' : outcome.reason)),
      ['done', 'done', 'done', 'overloaded', 'overloaded'],
    );
  }
});

test('leave finishes the queries that precede it, and stop refuses them', async () => {
  const { nodes, leader, settle } = await startBatchingCluster();
  const [finished] = await settle(Promise.all([leader.query('sum'), leader.leave()]));
  assert.equal(finished, 3);
  const other = nodes.find((node) => node !== leader);
  const [refused] = await Promise.all([other?.submit(sum), other?.stop()]);
  assert.deepEqual(refused, { kind: 'refused', reason: 'stopped' });
});

test('an observer that throws stops the node, but the command still succeeds', async () => {
  let isBroken = false;
  const onAnswered = (): void => assert.ok(!isBroken, 'broken observer');
  const { leader, settle } = await startBatchingCluster({ observer: { onAnswered } });
  isBroken = true;
  assert.equal(await settle(leader.command(1)), 4);
  assert.match(String(await leader.stopped), /broken observer/);
});
