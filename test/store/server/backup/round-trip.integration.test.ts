/** A restored store equals the store that was backed up. Tiny sort buffers force every step to spill to files. */

import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { createRandom, nextInteger, type Random } from '../../../../src/raft/index.ts';
import { AccessControl } from '../../../../src/store/mvcc/access.ts';
import { type History, type KeyEvent, readHistory } from '../../../../src/store/mvcc/history.ts';
import { Keyspace } from '../../../../src/store/mvcc/keyspace.ts';
import { everything, type OrderedMap } from '../../../../src/store/mvcc/ordered-map.ts';
import { runSync, stepByStep } from '../../../../src/store/mvcc/steps.ts';
import type { Versions } from '../../../../src/store/mvcc/versions.ts';
import { BackupContents } from '../../../../src/store/server/backup/contents.ts';
import { ExternalSort } from '../../../../src/store/server/backup/external-sort.ts';
import { loadBackup } from '../../../../src/store/server/backup/load-backup.ts';
import { readBackup } from '../../../../src/store/server/backup/read-backup.ts';
import { sendFile } from '../../../../src/store/server/backup/send-file.ts';
import { blockingTempFile } from '../../../../src/store/server/backup/temp-file.ts';
import { EngineVersions } from '../../../../src/store/server/state/engine-versions.ts';
import { isDeep } from '../../../support/tiers.ts';
import { keyspaceInMemory, versionsInMemory } from '../../mvcc/in-memory.ts';
import { countIn, operationOf, putOf, rangeIn, rangeOf, txnOf } from '../../mvcc/requests.ts';

const directory = mkdtempSync(join(tmpdir(), 'raftwright-round-trip-'));
after(() => rmSync(directory, { recursive: true }));

const sortBytes = 1000;

function allEvents(keyspace: Keyspace): KeyEvent[] {
  const events: KeyEvent[] = [];
  for (let next: number | null = keyspace.compactRevision; next !== null;) {
    const read: History = runSync(readHistory(keyspace.view(), next));
    for (const revision of read.revisions) events.push(...revision.events);
    next = read.next;
  }
  return events;
}

async function backupOf(keyspace: Keyspace, copiedBytes = 1024): Promise<Buffer> {
  const contents = new BackupContents({
    keys: keyspace,
    leases: keyspace.leases,
    access: new AccessControl().save(),
    members: [],
    appliedIndex: 1,
    term: 1,
    createSort: () => new ExternalSort(blockingTempFile(directory), sortBytes),
  });
  const blobs: Buffer[] = [];
  const send = (blob: Buffer): null => {
    blobs.push(Buffer.from(blob));
    return null;
  };
  await stepByStep(contents.sort(copiedBytes), () => null);
  await stepByStep(sendFile(contents, send), () => null);
  await contents.close();
  return Buffer.concat(blobs);
}

async function copyInSteps(versions: Versions): Promise<Versions> {
  const [copy, views] = [versionsInMemory(), versions.view()];
  for (const name of ['live', 'old', 'changes', 'values'] as const) {
    const map: OrderedMap<unknown> = copy[name];
    for (const [key, value] of await views[name].read(everything, 1e9)) map.set(key, value);
  }
  return copy;
}

/** Restores a backup of a keyspace, and copies the result from the engine to memory. */
async function backUpAndRestore(keyspace: Keyspace, newestOnly = false): Promise<Keyspace> {
  const path = join(directory, 'backup');
  const file = await backupOf(keyspace);
  writeFileSync(path, file);
  const loadOptions = { directory: mkdtempSync(path), newestOnly, sortBytes, onProgress() {} };
  return readBackup(path, {}, async (backup) => {
    const { machine, files, leases, keyCount } = await loadBackup(backup, loadOptions);
    const { versions, revision, compactRevision, bytes, databaseBytes } = machine.keyspace;
    assert.ok(versions instanceof EngineVersions);
    const copy = new Keyspace(await copyInSteps(versions));
    copy.restore(revision, compactRevision);
    copy.sizes.restore(bytes, databaseBytes);
    for (const { id, ttl } of leases) copy.leases.grant(id, ttl);
    await stepByStep(versions.begin(), () => null);
    for (const [key, lease] of versions.leasedKeys()) copy.leases.restoreKey(key, lease);
    assert.equal(keyCount, countIn(keyspace, 'live'));
    assert.equal(await versions.viewOf(versions.keys).view.count(everything), keyCount);
    for (const { id, ttl } of copy.leases.all()) machine.keyspace.leases.grant(id, ttl);
    const again = await backupOf(machine.keyspace, 0);
    assert.ok(
      newestOnly || again.equals(file),
      'a backup of the restored store must equal the original backup',
    );
    await files.close();
    return copy;
  });
}

/** Builds a keyspace from random puts, deletions, and transactions that may change a key twice. */
function randomStore(random: Random): Keyspace {
  const keyspace = keyspaceInMemory();
  for (const id of [7n, -7n]) keyspace.leases.grant(id, 60);
  const keyAt = (): string => ['a', 'b', 'b\0', 'c', 'c\0\xff'][nextInteger(random, 0, 5)] ?? '';
  for (let step = 0; step < 80; step++) {
    const [key, rangeEnd] = [keyAt(), nextInteger(random, 0, 2) === 0 ? '' : '\0'];
    const value = `${step}`.repeat(nextInteger(random, 0, 3) === 0 ? 2000 : 1);
    const pair = { ...putOf(key, value), lease: [0n, 7n, -7n][nextInteger(random, 0, 3)] ?? 0n };
    const put = operationOf({ requestPut: pair });
    const deletion = { key, rangeEnd, prevKv: false };
    const chosen = nextInteger(random, 0, 5);
    if (chosen === 0) runSync(keyspace.delete(deletion));
    else if (chosen === 1) {
      const success = [put, operationOf({ requestDeleteRange: deletion })];
      runSync(keyspace.transact(txnOf({ success })));
    } else if (chosen === 3) {
      const success = ['z', key, 'y'].map((each) =>
        operationOf({ requestPut: putOf(each, value) }),
      );
      runSync(keyspace.transact(txnOf({ success })));
    } else runSync(keyspace.put(pair));
    if (chosen === 2 && keyspace.revision > keyspace.compactRevision) {
      keyspace.compact(nextInteger(random, keyspace.compactRevision + 1, keyspace.revision));
      runSync(keyspace.collect(nextInteger(random, 1, 5)));
    }
  }
  return keyspace;
}

test('a backup contains every uncompacted revision and event of the store', async () => {
  for (let seed = 1; seed <= (isDeep ? 300 : 12); seed++) {
    const keyspace = randomStore(createRandom(seed));
    const copy = await backUpAndRestore(keyspace);
    for (let revision = keyspace.compactRevision; revision <= keyspace.revision; revision++) {
      const request = rangeOf('\0', '\0', { revision });
      assert.deepEqual(
        rangeIn(copy, request),
        rangeIn(keyspace, request),
        `seed ${seed}, ${revision}`,
      );
    }
    assert.deepEqual(allEvents(copy), allEvents(keyspace), `seed ${seed}`);
    assert.deepEqual([...copy.leases.all()], [...keyspace.leases.all()], `seed ${seed}`);
    while (runSync(copy.collect()));
    while (runSync(keyspace.collect()));
    const sizes = [keyspace, copy].map((each) => [
      each.bytes,
      ...(['live', 'old', 'changes', 'values'] as const).map((map) => countIn(each, map)),
    ]);
    assert.deepEqual(
      sizes[1],
      sizes[0],
      `seed ${seed}: the sizes must match after garbage collection`,
    );
  }
});

test('a key that was deleted and recreated in one transaction can be overwritten after a restore', async () => {
  const keyspace = keyspaceInMemory();
  runSync(keyspace.put(putOf('a', 'first')));
  const deletion = operationOf({ requestDeleteRange: { key: 'a', rangeEnd: '\0', prevKv: false } });
  const success = [deletion, operationOf({ requestPut: putOf('a', 'second') })];
  runSync(keyspace.transact(txnOf({ success })));
  const [expected, found] = [keyspace, await backUpAndRestore(keyspace)].map((each) => {
    runSync(each.put(putOf('a', 'third')));
    return [each.bytes, each.view().old.read(everything, 10)];
  });
  assert.deepEqual(found, expected);
});

test('a restore can load only the latest revision, without history', async () => {
  for (let seed = 1; seed <= 5; seed++) {
    const keyspace = randomStore(createRandom(seed));
    const copy = await backUpAndRestore(keyspace, true);
    assert.deepEqual(rangeIn(copy, rangeOf('\0', '\0')), rangeIn(keyspace, rangeOf('\0', '\0')));
    assert.equal(countIn(copy, 'old'), 0);
    assert.equal(countIn(copy, 'changes'), 0);
  }
});

test('the external sort is stable, returns all records on every read, and leaves no temporary file', async () => {
  const random = createRandom(1);
  const character = (): string => '\0\x01a\x80\xff'[nextInteger(random, 0, 5)] ?? '';
  const textOf = (length: number): string => Array.from({ length }, character).join('');
  const records = Array.from({ length: 5000 }, (_, at) => ({
    key: textOf(at % 1000 === 0 ? 70_000 : at % 9),
    value: textOf(at % 900 === 0 ? 70_000 : at % 7),
  }));
  const expected = records.toSorted((a, b) => Number(a.key > b.key) - Number(a.key < b.key));
  for (const runBytes of [2000, 100_000, 1e7]) {
    const sortDirectory = mkdtempSync(join(directory, 'sort-'));
    const sort = new ExternalSort(blockingTempFile(sortDirectory), runBytes);
    for (const { key, value } of records)
      runSync(sort.add(key, value.slice(0, 2), Buffer.from(value.slice(2), 'latin1')));
    runSync(sort.finish());
    for (const read of [sort.reader(), sort.reader()]) {
      const found: typeof records = [];
      for (let part = runSync(read()); part.length > 0; part = runSync(read())) {
        for (const { key, bytes, start, end } of part)
          found.push({ key, value: bytes.toString('latin1', start, end) });
      }
      assert.deepEqual(found, expected);
    }
    assert.deepEqual(readdirSync(sortDirectory), []);
    await sort.close();
  }
});
