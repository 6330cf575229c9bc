/** Watch events, compared with the states before and after each revision. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createRandom, nextInteger } from '../../../src/raft/index.ts';
import { type History, type KeyEvent, readHistory } from '../../../src/store/mvcc/history.ts';
import { Keyspace } from '../../../src/store/mvcc/keyspace.ts';
import { runSync } from '../../../src/store/mvcc/steps.ts';
import {
  SnapshotReader,
  snapshotParts,
} from '../../../src/store/server/machine/snapshot-format.ts';
import { copyVersions } from './copy-versions.ts';
import { keyspaceInMemory } from './in-memory.ts';
import { operationOf, putOf, rangeIn, rangeOf, txnOf } from './requests.ts';

function allEvents(keyspace: Keyspace, from: number): KeyEvent[] {
  const events: KeyEvent[] = [];
  for (let next: number | null = from; next !== null;) {
    const read: History = runSync(readHistory(keyspace.view(), next));
    for (const each of read.revisions) {
      assert.ok(each.events.every(({ kv }) => kv.modRevision === each.revision));
      events.push(...each.events);
    }
    next = read.next;
  }
  return events;
}

test('applying the events of a revision to the previous state gives the next state', () => {
  for (let seed = 1; seed <= 30; seed++) {
    const random = createRandom(seed);
    const randomKey = (): string => `k${nextInteger(random, 0, 5)}`;
    const keyspace = keyspaceInMemory();
    const states = [new Map<string, string>(), new Map<string, string>()];
    for (let revision = 2; revision <= 60; revision = keyspace.revision + 1) {
      const [key, rangeEnd] = [randomKey(), nextInteger(random, 0, 2) === 0 ? '' : 'k9'];
      if (nextInteger(random, 0, 3) === 0)
        runSync(keyspace.delete({ key, rangeEnd, prevKv: false }));
      else {
        const others = [key, `${key}x`].map((name) => putOf(name, `${revision}`));
        runSync(
          keyspace.transact(
            txnOf({ success: others.map((put) => operationOf({ requestPut: put })) }),
          ),
        );
      }
      if (keyspace.revision < revision) continue;
      const { kvs } = rangeIn(keyspace, rangeOf('\0', '\0'));
      states.push(new Map(kvs.map((kv) => [kv.key, kv.value])));
    }
    keyspace.compact(nextInteger(random, 1, keyspace.revision));
    // Compacted versions are not reported, even if they are not garbage-collected yet.
    if (seed % 2 === 0) while (runSync(keyspace.collect()));
    const copy = new Keyspace(copyVersions(keyspace.versions));
    const reader = new SnapshotReader(copy);
    for (const part of snapshotParts(keyspace)) reader.add(part);
    reader.finish();
    const first = keyspace.compactRevision;
    const state = new Map(states[first - 1]);
    let at = first;
    for (const { isDeletion, kv, prevKv } of allEvents(keyspace, first)) {
      for (; at < kv.modRevision; at++) assert.deepEqual(state, states[at], `seed ${seed}, ${at}`);
      const isKept = kv.modRevision > first;
      assert.equal(prevKv?.value, isKept ? states[at - 1]?.get(kv.key) : undefined);
      if (isDeletion) state.delete(kv.key);
      else state.set(kv.key, kv.value);
    }
    assert.deepEqual(state, states.at(-1));
    assert.deepEqual(
      allEvents(copy, first),
      allEvents(keyspace, first),
      'a snapshot yields the same events',
    );
  }
});

test('a transaction that puts and deletes a key produces both events', () => {
  const keyspace = keyspaceInMemory();
  runSync(keyspace.put(putOf('a', 'before')));
  const success = [
    operationOf({ requestPut: putOf('a', 'hidden') }),
    operationOf({ requestDeleteRange: { key: 'a', rangeEnd: '\0', prevKv: false } }),
  ];
  runSync(keyspace.transact(txnOf({ success })));
  const events = allEvents(keyspace, 3).map(({ isDeletion, kv, prevKv }) => [
    isDeletion ? 'DELETE' : 'PUT',
    kv.value,
    prevKv?.value,
  ]);
  assert.deepEqual(events, [
    ['PUT', 'hidden', 'before'],
    ['DELETE', '', 'before'],
  ]);
});

test('readHistory splits a long history into batches, but never splits one revision', () => {
  const keyspace = keyspaceInMemory();
  for (let at = 0; at < 1500; at++) runSync(keyspace.put(putOf(`${at}`, '')));
  runSync(keyspace.delete({ key: '\0', rangeEnd: '\0', prevKv: false }));
  const sizes: number[] = [];
  for (let next: number | null = 2; next !== null;) {
    const read: History = runSync(readHistory(keyspace.view(), next));
    for (const { revision, events } of read.revisions) {
      assert.equal(events.length, revision === 1502 ? 1500 : 1);
    }
    sizes.push(read.revisions.length);
    next = read.next;
  }
  assert.deepEqual(
    sizes.reduce((sum, size) => sum + size),
    1501,
  );
  assert.ok(sizes.length > 1);
});

test('ending a lease deletes its keys in one revision, and an expiry command from an earlier Raft term is ignored', () => {
  const keyspace = keyspaceInMemory();
  keyspace.leases.grant(7n, 10);
  for (const key of ['b', 'a', 'c']) runSync(keyspace.put({ ...putOf(key, ''), lease: 7n }));
  runSync(keyspace.put(putOf('c', 'no longer leased')));
  runSync(keyspace.expire(5, []));
  runSync(keyspace.expire(4, [7n]));
  assert.equal(keyspace.leases.size, 1);
  const { revision } = keyspace;
  runSync(keyspace.expire(5, [7n, 8n]));
  assert.equal(keyspace.revision, revision + 1);
  const events = allEvents(keyspace, revision + 1).map(({ isDeletion, kv }) => [
    isDeletion,
    kv.key,
  ]);
  assert.deepEqual(events, [
    [true, 'a'],
    [true, 'b'],
  ]);
  assert.throws(() => runSync(keyspace.revoke(7n)), /leaseNotFound/);
});
