import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createRandom, nextInteger } from '../../../src/raft/index.ts';
import { readRange } from '../../../src/store/mvcc/ranges.ts';
import { runSync } from '../../../src/store/mvcc/steps.ts';
import { defaultThresholds } from '../../../src/store/tuning/thresholds.ts';
import { keyspaceInMemory } from './in-memory.ts';
import { operationOf, putOf, rangeIn, rangeOf, txnOf } from './requests.ts';

test('a historical read of a deleted range scans the tombstones once, rather than once per batch', (t) => {
  const keyspace = keyspaceInMemory({ ...defaultThresholds, firstPairs: 4, stepPairs: 4 });
  const keys = ['a', ...Array.from({ length: 50 }, (_, at) => `k${100 + at}`), 'z'];
  for (const key of keys) runSync(keyspace.put(putOf(key)));
  const { revision } = keyspace;
  runSync(keyspace.delete({ key: 'k', rangeEnd: 'l', prevKv: false }));
  const view = keyspace.view();
  const read = t.mock.method(view.live, 'read');

  const { kvs } = runSync(readRange(view, rangeOf('a', '\0', { revision })));

  assert.deepEqual(
    kvs.map(({ key }) => key),
    keys,
  );
  assert.equal(read.mock.callCount(), 1);
});

test('a page at a recent revision reads only its own keys, and the versions that were replaced since', (t) => {
  const keyspace = keyspaceInMemory();
  for (let at = 0; at < 20_000; at++)
    runSync(keyspace.put(putOf(`k${1000 + (at % 1000)}`, `${at}`)));
  const { revision } = keyspace;
  const before = rangeIn(keyspace, rangeOf('k', 'l', { limit: 10 }));
  for (const key of ['other', 'k1003', 'k1003a', 'k1500']) runSync(keyspace.put(putOf(key)));
  runSync(keyspace.delete({ key: 'k1005', rangeEnd: '', prevKv: false }));
  const view = keyspace.view();
  const scans = t.mock.method(view.old, 'read');
  const lookups = t.mock.method(view.old, 'get');

  const page = runSync(readRange(view, rangeOf('k', 'l', { limit: 10, revision })));

  assert.deepEqual({ ...page, revision }, before);
  assert.deepEqual([scans.mock.callCount(), lookups.mock.callCount()], [0, 2]);
});

test('a range at an earlier revision is what it was then, whatever has changed since', () => {
  for (let seed = 1; seed <= 6; seed++) {
    const random = createRandom(seed);
    const steps = {
      firstPairs: 2,
      stepPairs: 3,
      stepEntries: 4,
      stepKeys: 3,
      shortKeys: seed % 2 === 0 ? 2 : 100,
    };
    const keyspace = keyspaceInMemory({ ...defaultThresholds, ...steps });
    const keyOf = (number: number): string => `k${100 + number}`;
    for (let number = 0; number < 80; number++) runSync(keyspace.put(putOf(keyOf(number))));
    const requests = [{}, { limit: 1 }, { limit: 7 }, { countOnly: true }].flatMap((options) => [
      rangeOf('k', 'l', options),
      rangeOf(keyOf(nextInteger(random, 0, 40)), keyOf(90), options),
    ]);
    const answers = new Map<number, unknown>();
    const readAll = (revision: number): unknown =>
      requests.map((request) => ({ ...rangeIn(keyspace, { ...request, revision }), revision: 0 }));
    for (let change = 0; change < 25; change++) {
      answers.set(keyspace.revision, readAll(0));
      const first = nextInteger(random, 0, 100);
      const put = { requestPut: putOf(keyOf(first), `${change}`) };
      const rangeEnd = keyOf(first + nextInteger(random, 1, 6));
      const remove = { requestDeleteRange: { key: keyOf(first), rangeEnd, prevKv: false } };
      const operations = [[put], [put], [remove], [remove, put], [put, remove]][
        nextInteger(random, 0, 5)
      ];
      runSync(keyspace.transact(txnOf({ success: (operations ?? []).map(operationOf) })));
      for (const [revision, answer] of answers)
        assert.deepEqual(readAll(revision), answer, `seed ${seed}, revision ${revision}`);
    }
  }
});
