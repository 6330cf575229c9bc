/** A store from a backup knows what the store knew of which it was taken. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createRandom, nextInteger, type Random } from '../../../src/raft/index.ts';
import { HistoryLoader, oldestVersions, versionsOf } from '../../../src/store/mvcc/backup.ts';
import { type History, type KeyEvent, readHistory } from '../../../src/store/mvcc/history.ts';
import { Keyspace } from '../../../src/store/mvcc/keyspace.ts';
import type { KeyValue } from '../../../src/store/mvcc/requests.ts';
import { atOnce, stepByStep } from '../../../src/store/mvcc/steps.ts';
import type { ChangeRecord } from '../../../src/store/mvcc/versions.ts';
import { DelayedMap } from './delayed-map.ts';
import { operationOf, putOf, rangeOf, txnOf } from './requests.ts';

function allEvents(keyspace: Keyspace): KeyEvent[] {
  const events: KeyEvent[] = [];
  for (let next: number | null = keyspace.compactRevision; next !== null; ) {
    const read: History = atOnce(readHistory(keyspace.history, next));
    for (const revision of read.revisions) events.push(...revision.events);
    next = read.next;
  }
  return events;
}

function restored(keyspace: Keyspace, compactRevision = keyspace.compactRevision): Keyspace {
  const state = keyspace.historyView();
  const groups = atOnce(oldestVersions(state));
  const oldest = groups.flatMap((group) => atOnce(versionsOf(state, group)));
  const copy = new Keyspace();
  const loader = new HistoryLoader(copy, compactRevision);
  for (const kv of oldest) loader.add({ isDeletion: false, kv });
  for (const event of allEvents(keyspace)) loader.add(event);
  copy.restore(keyspace.revision, Math.min(keyspace.revision, compactRevision));
  return copy;
}

/** Puts, deletions and transactions that may change a key twice. */
function randomStore(random: Random): Keyspace {
  const keyspace = new Keyspace();
  const keyAt = (): string => ['a', 'b', 'b\0', 'c', 'c\0\xff'][nextInteger(random, 0, 4)] ?? '';
  for (let step = 0; step < 80; step++) {
    const [key, rangeEnd] = [keyAt(), nextInteger(random, 0, 2) === 0 ? '' : '\0'];
    const put = operationOf({ requestPut: putOf(key, `${step}`) });
    const deletion = { key, rangeEnd, prevKv: false };
    const chosen = nextInteger(random, 0, 5);
    if (chosen === 0) atOnce(keyspace.deleteInSteps(deletion));
    else if (chosen === 1) {
      const success = [put, operationOf({ requestDeleteRange: deletion })];
      atOnce(keyspace.transactInSteps(txnOf({ success })));
    } else keyspace.put(putOf(key, `${step}`));
    if (chosen === 2 && keyspace.revision > keyspace.compactRevision) {
      keyspace.compact(nextInteger(random, keyspace.compactRevision + 1, keyspace.revision));
      atOnce(keyspace.collectInSteps(nextInteger(random, 1, 5)));
    }
  }
  return keyspace;
}

test('every state and event that a store still knows is in its backup', () => {
  for (let seed = 1; seed <= 100; seed++) {
    const keyspace = randomStore(createRandom(seed));
    const copy = restored(keyspace);
    for (let revision = keyspace.compactRevision; revision <= keyspace.revision; revision++) {
      const request = rangeOf('\0', '\0', { revision });
      assert.deepEqual(copy.range(request), keyspace.range(request), `seed ${seed}, ${revision}`);
    }
    assert.deepEqual(allEvents(copy), allEvents(keyspace), `seed ${seed}`);
    while (atOnce(copy.collectInSteps()));
    while (atOnce(keyspace.collectInSteps()));
    const sizes = [keyspace, copy].map(({ versions }) =>
      Object.values(versions).map((map) => map.count({ from: '', to: null })),
    );
    assert.deepEqual(sizes[1], sizes[0], `seed ${seed}: nothing useless is kept`);
  }
});

test('a key that one revision has deleted and put again can be replaced after a restore', () => {
  const keyspace = new Keyspace();
  keyspace.put(putOf('a', 'first'));
  const deletion = operationOf({ requestDeleteRange: { key: 'a', rangeEnd: '\0', prevKv: false } });
  const success = [deletion, operationOf({ requestPut: putOf('a', 'second') })];
  atOnce(keyspace.transactInSteps(txnOf({ success })));
  const [expected, found] = [keyspace, restored(keyspace)].map((each) => {
    each.put(putOf('a', 'third'));
    return each.versions.old.read({ from: '', to: null }, 10);
  });
  assert.deepEqual(found, expected);
});

test('a store can be restored to its newest state alone', () => {
  for (let seed = 1; seed <= 20; seed++) {
    const keyspace = randomStore(createRandom(seed));
    const copy = restored(keyspace, Number.POSITIVE_INFINITY);
    assert.deepEqual(copy.range(rangeOf('\0', '\0')), keyspace.range(rangeOf('\0', '\0')));
    assert.equal(copy.versions.old.count({ from: '', to: null }), 0);
    assert.equal(copy.versions.changes.count({ from: '', to: null }), 0);
  }
});

test('the order is that of revisions, however many there are, also from a disk', async () => {
  const [live, old] = [new DelayedMap<KeyValue>(), new DelayedMap<KeyValue>()];
  const changes = new DelayedMap<ChangeRecord>();
  const versions = { live, old, changes };
  const keyspace = new Keyspace(versions);
  const everything = { keys: new Set<string>(), ranges: [{ from: '', to: null }] };
  for (const map of Object.values(versions)) await map.prepare(everything);
  const random = createRandom(1);
  const count = 10_000;
  for (let at = 0; at < count; at++) keyspace.put(putOf(`${nextInteger(random, 0, 1e9)}`));
  keyspace.compact(keyspace.revision);
  const state = keyspace.historyView();
  const found: KeyValue[] = [];
  for (const group of await stepByStep(oldestVersions(state), () => null)) {
    found.push(...(await stepByStep(versionsOf(state, group), () => null)));
  }
  const revisions = found.map(({ modRevision }) => modRevision);
  assert.deepEqual(
    revisions,
    revisions.toSorted((a, b) => a - b),
  );
  assert.equal(found.length, keyspace.keyCount - 1, 'the compacted revision is read as history');
});
