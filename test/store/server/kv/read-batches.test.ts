/** Batching of linearizable reads into one read index query. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { realLoop } from '../../../../src/replica/event-loop.ts';
import { ReadBatches } from '../../../../src/store/server/kv/read-batches.ts';
import type { RequestContext } from '../../../../src/store/server/member/member.ts';
import { admitClient } from '../net/fake-clients.ts';

function setUp() {
  const queries: (RequestContext & { readonly confirm: () => void })[] = [];
  const reads = new ReadBatches({
    loop: realLoop,
    query: (read, call) => queries.push({ ...call, confirm: read as () => void }),
  });
  const ended: string[] = [];
  const account = admitClient();
  const add = (name: string, timeoutMs = 5000, read = (): unknown => ended.push(name)): void =>
    reads.add(
      read,
      { account, timeoutMs, fail: ({ message }) => ended.push(`${name}: ${message}`) },
      10,
    );
  return { queries, ended, add };
}

test('a linearizable read never joins a read index query that started before it', async () => {
  const { queries, ended, add } = setUp();
  add('a');
  add('b', 4999.9);
  assert.equal(queries.length, 0);
  await setImmediate();
  add('c');
  queries[0]?.confirm();
  assert.deepEqual(ended, ['a', 'b']);
  await setImmediate();
  queries[1]?.confirm();
  assert.deepEqual(ended, ['a', 'b', 'c']);
});

test('a batched read is not failed by the timeout or the error of another read', async () => {
  const { queries, ended, add } = setUp();
  add('hurried', 100);
  add('wrong', 5000, () => assert.fail('no right'));
  add('patient');
  await setImmediate();
  assert.deepEqual(
    queries.map(({ timeoutMs }) => timeoutMs),
    [100, 5000],
  );
  queries[0]?.fail({ code: 14, message: 'late' });
  queries[1]?.confirm();
  assert.deepEqual(ended, ['hurried: late', 'wrong: internal error: no right', 'patient']);
});

test('excess pending reads are rejected until earlier ones complete or fail', async () => {
  const { queries, ended, add } = setUp();
  for (const succeeds of [true, false, true]) {
    ended.length = 0;
    for (let at = 0; at <= 10_000; at++) add(`${at}`);
    assert.deepEqual(ended, ['10000: etcdserver: too many requests']);
    await setImmediate();
    if (succeeds) queries.at(-1)?.confirm();
    else queries.at(-1)?.fail({ code: 14, message: 'late' });
  }
});
