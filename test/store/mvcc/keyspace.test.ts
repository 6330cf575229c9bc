/** The MVCC keyspace: compaction, and operations that run in steps. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkTxn } from '../../../src/store/mvcc/checks.ts';
import { Collector } from '../../../src/store/mvcc/collector.ts';
import type { Keyspace } from '../../../src/store/mvcc/keyspace.ts';
import type { Entries } from '../../../src/store/mvcc/ordered-map.ts';
import { readRange } from '../../../src/store/mvcc/ranges.ts';
import {
  compareTargets,
  RefusedRequest,
  type TxnRequest,
} from '../../../src/store/mvcc/requests.ts';
import { runSync, stepByStep } from '../../../src/store/mvcc/steps.ts';
import type { Version } from '../../../src/store/mvcc/versions.ts';
import { defaultThresholds } from '../../../src/store/tuning/thresholds.ts';
import { keyspaceInMemory } from './in-memory.ts';
import { compareOf, countIn, operationOf, putOf, rangeIn, rangeOf, txnOf } from './requests.ts';

const refused = (refusal: string) => (error: unknown) =>
  error instanceof RefusedRequest && error.refusal === refusal;

test('a read at an earlier revision does not scan all versions', () => {
  const keyspace = keyspaceInMemory();
  const [keys, versions] = [20, 2000];
  for (let at = 0; at < keys * versions; at++)
    runSync(keyspace.put(putOf(`k${100 + (at % keys)}`, `${at}`)));
  const state = keyspace.view();
  let entries = 0;
  const read: typeof state.old.read = (...args) => {
    const found = state.old.read(...args) as Entries<Version>;
    entries += found.length;
    return found;
  };
  const revision = 1 + (keys * versions) / 2;
  const request = rangeOf('k', 'l', { revision });
  const { kvs } = runSync(readRange({ ...state, old: { ...state.old, read } }, request));
  assert.deepEqual(
    kvs.map(({ key, modRevision }) => [key, modRevision]),
    Array.from({ length: keys }, (_, at) => [`k${100 + at}`, revision - keys + 1 + at]),
  );
  assert.ok(entries < (keys * versions) / 4, `${entries} entries were read`);
});

test('a compaction frees the space of versions that can no longer be read', () => {
  const keyspace = keyspaceInMemory();
  for (let times = 0; times < 1000; times++) runSync(keyspace.put(putOf('a', `${times}`)));
  runSync(keyspace.delete({ key: 'a', rangeEnd: '', prevKv: false }));
  runSync(keyspace.put(putOf('b')));
  keyspace.compact(keyspace.revision);
  while (runSync(keyspace.collect()));
  // The changes of the compacted revision itself can still be watched.
  assert.deepEqual([countIn(keyspace, 'old'), countIn(keyspace, 'changes')], [0, 1]);
  const fresh = keyspaceInMemory();
  runSync(fresh.put(putOf('b')));
  assert.equal(keyspace.bytes, fresh.bytes);
  assert.equal(rangeIn(keyspace, rangeOf('a', '\0')).count, 1);
  assert.throws(() => rangeIn(keyspace, rangeOf('a', '', { revision: 5 })), refused('compacted'));
  assert.throws(() => keyspace.compact(5), refused('compacted'));
  assert.throws(() => keyspace.compact(keyspace.revision + 1), refused('futureRevision'));
});

test('transactions that repeatedly delete and recreate a key leak no space', () => {
  const keyspace = keyspaceInMemory();
  runSync(keyspace.put(putOf('b')));
  const { bytes } = keyspace;
  const remove = { requestDeleteRange: { key: 'a', rangeEnd: '\0', prevKv: false } };
  const put = { requestPut: putOf('b') };
  const nested = { requestTxn: txnOf({ success: [operationOf(put)] }) };
  for (const success of [[remove, put], [remove, nested], [remove, put, remove], [put]]) {
    runSync(keyspace.transact(txnOf({ success: success.map(operationOf) })));
  }
  keyspace.compact(keyspace.revision);
  while (runSync(keyspace.collect()));
  assert.equal(keyspace.bytes, bytes);
});

test('a compaction keeps a key that one transaction has deleted and put again', () => {
  for (const isReplacedMeanwhile of [false, true]) {
    const keyspace = keyspaceInMemory();
    runSync(keyspace.put(putOf('b', 'first')));
    const deleteAll = { key: 'a', rangeEnd: '\0', prevKv: false };
    const success = [{ requestDeleteRange: deleteAll }, { requestPut: putOf('b', 'second') }];
    runSync(keyspace.transact(txnOf({ success: success.map(operationOf) })));
    runSync(keyspace.put(putOf('c')));
    const { revision } = keyspace;
    keyspace.compact(revision);
    const before = keyspace.view();
    runSync(keyspace.put(putOf('b', 'third')));
    const collector = new Collector(keyspace.versions, () => {});
    const state = isReplacedMeanwhile ? before : keyspace.view();
    runSync(collector.collect(state, keyspace.compactRevision, 100));
    const { kvs } = rangeIn(keyspace, rangeOf('b', '', { revision }));
    assert.deepEqual(
      kvs.map(({ value }) => value),
      ['second'],
    );
  }
});

test('a compaction subtracts each version from the database size exactly once, also with disk-backed storage', () => {
  const keyspace = keyspaceInMemory();
  runSync(keyspace.put(putOf('a')));
  const deleteAll = { requestDeleteRange: { key: 'a', rangeEnd: '\0', prevKv: false } };
  const put = { requestPut: putOf('b') };
  for (const success of [[put, deleteAll], [put], [deleteAll, put], [deleteAll]]) {
    runSync(keyspace.transact(txnOf({ success: success.map(operationOf) })));
  }
  runSync(keyspace.put(putOf('c')));
  keyspace.compact(keyspace.revision);
  const dropped: string[] = [];
  const collector = new Collector(keyspace.versions, ({ key, modRevision, version }) =>
    dropped.push(`version ${version} of ${key} at ${modRevision}`),
  );
  // A view on disk still contains entries that were dropped after it was taken.
  while (runSync(collector.collect(keyspace.view(), keyspace.compactRevision, 100)));
  assert.deepEqual(dropped, [...new Set(dropped)]);
  assert.equal(countIn(keyspace, 'old'), 0);
});

test('a compaction during a long deletion subtracts each version from the database size exactly once', async () => {
  const run = async (collect: (keyspace: Keyspace) => void): Promise<number> => {
    const keyspace = keyspaceInMemory();
    for (let number = 0; number < 5000; number++) runSync(keyspace.put(putOf(`k${number % 2500}`)));
    keyspace.compact(keyspace.revision);
    const deletion = keyspace.delete({ key: 'k', rangeEnd: 'l', prevKv: false });
    await stepByStep(deletion, () => {
      collect(keyspace);
      return null;
    });
    while (runSync(keyspace.collect()));
    return keyspace.bytes;
  };
  const expected = await run(() => {});
  const collectRepeatedly = (keyspace: Keyspace): void => {
    for (let times = 0; times < 20; times++) runSync(keyspace.collect());
  };
  assert.equal(await run(collectRepeatedly), expected);
});

test('a keyspace view stays consistent when writes are applied in the middle of a long read', async () => {
  const keyspace = keyspaceInMemory();
  for (let number = 0; number < 10_000; number++)
    runSync(keyspace.put(putOf(`k${number % 5000}`, `${number}`)));
  const { revision } = keyspace;
  let pauses = 0;
  const pause = (): null => {
    pauses++;
    runSync(keyspace.delete({ key: 'k', rangeEnd: 'l', prevKv: false }));
    return null;
  };
  const newest = await stepByStep(readRange(keyspace.view(), rangeOf('k', 'l')), pause);
  assert.equal(newest.count, 5000);
  assert.ok(pauses > 2);
  const older = await stepByStep(
    readRange(keyspace.view(), rangeOf('k', 'l', { revision })),
    () => null,
  );
  assert.deepEqual(older.kvs, newest.kvs);
  const hot = keyspaceInMemory();
  for (let number = 0; number < 10_000; number++) runSync(hot.put(putOf('hot', `${number}`)));
  runSync(hot.put(putOf('later')));
  for (const revision of [2, 5001, 10_000, 10_001]) {
    const { kvs } = rangeIn(hot, rangeOf('a', '\0', { revision }));
    assert.deepEqual(
      kvs.map(({ value }) => value),
      [`${revision - 2}`],
    );
  }
});

test('a txn comparison on a large range holds only if it holds for every key', () => {
  const keyspace = keyspaceInMemory();
  for (let at = 1000; at < 3500; at++) runSync(keyspace.put(putOf(`k${at}`)));
  const areNew = compareOf('k', { rangeEnd: 'l', target: 0, version: 1 });
  assert.equal(runSync(keyspace.transact(txnOf({ compare: [areNew] }))).succeeded, true);
  runSync(keyspace.put(putOf('k3400')));
  assert.equal(runSync(keyspace.transact(txnOf({ compare: [areNew] }))).succeeded, false);
});

test('a txn is rejected if a branch writes a key twice, or if it has too many operations', () => {
  const put = (key: string) => operationOf({ requestPut: putOf(key) });
  const remove = (key: string, rangeEnd: string) =>
    operationOf({ requestDeleteRange: { key, rangeEnd, prevKv: false } });
  const nested = (requestTxn: TxnRequest) => operationOf({ requestTxn });
  const either = nested(txnOf({ success: [put('a')], failure: [put('a')] }));
  const removing = [remove('a', 'c')];
  for (const branch of ['success', 'failure'] as const) {
    const check = (operations: TxnRequest['success'], maxOperations = 10): void =>
      checkTxn(txnOf({ [branch]: operations }), maxOperations);
    for (const operations of [
      [put('a'), put('a')],
      [remove('a', 'c'), put('a')],
      [remove('a', 'c'), put('b')],
      [put('a'), remove('a', '')],
      [either, put('a')],
      [either, either],
      [nested(txnOf({ failure: [put('a')] })), put('a')],
      [nested(txnOf({ success: removing })), put('b')],
      [nested(txnOf({ failure: removing })), put('b')],
    ]) {
      assert.throws(() => check(operations), refused('duplicateKey'));
    }
    check([either, put('b'), remove('c', ''), remove('c', 'd')]);
    check([remove('a', '\0'), put('a')]);
    check([remove('a', 'c'), put('c'), remove('d', ''), put('d\0')]);
    assert.throws(() => check([put('a'), put('b')], 1), refused('tooManyOperations'));
    assert.throws(() => check([put('a'), put('b'), either], 3), refused('tooManyOperations'));
    check([put('b'), put('c'), either], 4);
  }
  const compare = [compareOf('a', {}), compareOf('b', {})];
  assert.throws(() => checkTxn(txnOf({ compare }), 1), refused('tooManyOperations'));
});

test('a txn comparison on many large values loads them in batches', () => {
  const keyspace = keyspaceInMemory();
  const value = 'v'.repeat(100_000);
  for (let at = 0; at < 100; at++) runSync(keyspace.put(putOf(`k${at}`, value)));
  const compare = [compareOf('k', { rangeEnd: 'l', target: compareTargets.value, value })];
  const steps = keyspace.transact(txnOf({ compare }));
  let count = 0;
  let step = steps.next();
  for (; !step.done; count++) step = steps.next(step.value);
  assert.ok(step.value.succeeded && count > 10, `${count} steps`);
});

test('concurrent reads see none of the writes of a partly applied request', () => {
  const keyspace = keyspaceInMemory({ ...defaultThresholds, stepKeys: 2, stepPairs: 2 });
  keyspace.leases.grant(7n, 60);
  const all = { key: 'k', rangeEnd: 'l', prevKv: true };
  const success = [{ requestPut: putOf('a') }, { requestDeleteRange: all }].map(operationOf);
  for (const request of [
    () => keyspace.delete(all),
    () => keyspace.transact(txnOf({ success })),
    () => keyspace.revoke(7n),
  ]) {
    for (let at = 0; at < 9; at++) runSync(keyspace.put(putOf(`k${at}`, 'v', { lease: 7n })));
    const before = rangeIn(keyspace, rangeOf('a', 'z'));
    const steps = request();
    let count = 0;
    for (let step = steps.next(); !step.done; step = steps.next(step.value), count++)
      assert.deepEqual(rangeIn(keyspace, rangeOf('a', 'z')), before);
    assert.ok(count > 3, `${count} steps`);
    assert.equal(rangeIn(keyspace, rangeOf('k', 'l')).count, 0);
  }
});
