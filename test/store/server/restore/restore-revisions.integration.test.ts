/** Every restore starts above all revisions that clients have seen, and invalidates all auth tokens. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { checkCommand } from '../../../../src/store/server/machine/check-command.ts';
import { commandKinds, commandOf } from '../../../../src/store/server/machine/commands.ts';
import {
  finishRestoreRequest,
  revisionAt,
} from '../../../../src/store/server/machine/restored-revision.ts';
import { StoreMachine } from '../../../../src/store/server/machine/store-machine.ts';
import { Child, hangMs, repositoryFile } from '../../../support/process.ts';
import { keyspaceInMemory } from '../../mvcc/in-memory.ts';
import { changesIn, StoreClient } from '../backups.ts';
import { Members, post } from '../members.ts';
import { RestorableStore } from '../restorable-store.ts';

const finishRestoreCommand = (revision: number): Uint8Array =>
  commandOf(commandKinds.finishRestore, finishRestoreRequest.encode({ revision }));

/** The state machine as a member loads it from the snapshot that `restore` wrote. */
function restoredAt(revision: number, raisesRevision = true): StoreMachine {
  const keyspace = keyspaceInMemory();
  keyspace.restore(revision, 0);
  const written = new StoreMachine(() => keyspace);
  written.beginRestore({ isEnabled: false, revision: 7, users: [], roles: [] }, { raisesRevision });
  const machine = new StoreMachine(keyspaceInMemory);
  machine.restore(written.snapshot());
  assert.ok(machine.isRestorePending);
  return machine;
}

const revisionsOf = ({ keyspace, access }: StoreMachine): readonly number[] => [
  ...[keyspace.revision, keyspace.compactRevision, access.revision],
];

test("a restored cluster's starting revision grows by 100,000 per second of wall-clock time, and is always a safe integer", () => {
  assert.equal(revisionAt(Date.UTC(2025, 0, 1, 0, 0, 1)), 100_000);
  assert.ok(revisionAt(Date.UTC(2056, 0, 1)) < 1e14);
  assert.equal(revisionAt(0), 0);
  assert.ok(Number.isSafeInteger(revisionAt(Date.UTC(9999, 0, 1)) + 1e15));
});

test('if several finishRestore commands are applied, only the first sets the revision', () => {
  const machine = restoredAt(50);
  // The stored encoding: the command kind, and the revision 5e12.
  machine.apply(Buffer.from('110880a0e5b9c29101', 'hex'));
  machine.apply(finishRestoreCommand(6e12));
  assert.deepEqual(revisionsOf(machine), [5e12, 5e12, 5e12]);
  const later = restoredAt(50);
  later.restore(machine.snapshot());
  later.apply(finishRestoreCommand(6e12));
  assert.deepEqual(revisionsOf(later), [5e12, 5e12, 5e12]);
  assert.throws(() => checkCommand(finishRestoreCommand(6e12).subarray(0, -1)), /truncated/);
});

test('a restore raises the revision even if the clock is behind the backup', () => {
  const machine = restoredAt(50);
  machine.apply(finishRestoreCommand(0));
  assert.deepEqual(revisionsOf(machine), [1e9 + 50, 1e9 + 50, 1e9 + 7]);
});

test('a restore keeps a revision chosen by the operator, but still invalidates auth tokens', () => {
  const machine = restoredAt(50, false);
  machine.apply(finishRestoreCommand(5e12));
  assert.deepEqual(revisionsOf(machine), [50, 0, 5e12]);
});

test('revisions never repeat, and signed tokens are invalidated, whichever backup is restored', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-secret-'));
  t.after(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'secret'), randomBytes(32));
  const signing = `jwt,sign-method=HS256,priv-key=${join(directory, 'secret')},ttl=1h`;
  const keyspace = await RestorableStore.start(1, ['--auth-token', signing]);
  await keyspace.enableAuth();
  let token = await keyspace.logIn();
  const older = await keyspace.backup(token);
  let seen = await keyspace.put('a', 'old', token);
  for (const isOlder of [true, true, false, true]) {
    await keyspace.restore(isOlder ? older : await keyspace.backup(token));
    const refused = await post(keyspace.members.ports[0], 'kv/range', { key: btoa('a') }, token);
    assert.match(String(refused.body['message']), /invalid auth token/);
    token = await keyspace.logIn();
    const next = { key: btoa('a'), revision: seen + 1 };
    const compacted = await post(keyspace.members.ports[0], 'kv/range', next, token);
    assert.match(String(compacted.body['message']), /has been compacted/);
    seen = await keyspace.put('a', 'new', token);
  }
});

test('--bump-revision raises the revision by exactly that much', async () => {
  const keyspace = await RestorableStore.start();
  const revision = await keyspace.put('a', '1');
  await keyspace.restore(await keyspace.backup(), ['--bump-revision', '5']);
  assert.equal(await keyspace.put('a', '2'), revision + 5 + 1);
});

test('after a restore, client requests wait until a quorum has committed the revision bump', async () => {
  const keyspace = await RestorableStore.start(2);
  const { members } = keyspace;
  await keyspace.put('a', '1');
  await keyspace.replace(await keyspace.backup());
  await members.restart(0, /serving client traffic/);
  const read = () => post(members.ports[0], 'kv/range', { key: btoa('a'), serializable: true });
  const early = read();
  const url = `http://127.0.0.1:${members.ports[0]}`;
  assert.equal((await fetch(`${url}/readyz/serializable_read`)).status, 503);
  assert.equal((await fetch(`${url}/livez`)).status, 200);
  assert.equal((await fetch(`${url}/health?serializable=true`)).status, 503);
  const refusal = await post(members.ports[0], 'maintenance/snapshot', {});
  assert.match(JSON.stringify(refusal.body), /has not reached a majority/);
  await members.restart(1);
  // On a slow machine, a request may time out before the second member is up.
  const responses = await Promise.all([early, read()]);
  for (const { status, body } of responses) {
    if (status !== 503) assert.match(JSON.stringify(body), /"revision":"\d{10,}".*"count":"1"/);
  }
  assert.equal(responses[1]?.status, 200);
});

test('a directory that was restored and never started can be restored again', async () => {
  const keyspace = await RestorableStore.start();
  await keyspace.put('a', '1');
  await keyspace.replace(await keyspace.backup());
  const pending = join(keyspace.members.directory, 'pending');
  renameSync(keyspace.members.directoryOf(0), pending);
  const client = await StoreClient.of(await Members.startFromBackup(1, pending));
  const { kvs, revision } = await client.all();
  client.close();
  assert.equal(kvs[0]?.value, '1');
  assert.ok(revision > 1e9);
});

test('a restored directory in the original format still opens when the member stores its keys on disk', async () => {
  const flags = ['--keys-in-memory-bytes', '0', '--snapshot-count', '20'];
  const members = await Members.startOnCopy(
    repositoryFile('test/store/server/restored-member'),
    flags,
  );
  const first = await StoreClient.of(members);
  const { revision } = await first.all();
  assert.ok(revision > 1e9);
  for (let at = 1; at <= 60; at++) await first.put('b', `${at}`);
  first.close();
  await members.kill(0);
  await members.restart(0);
  const client = await StoreClient.of(members);
  const { kvs } = await client.all({ revision: revision + 30 });
  assert.deepEqual(
    kvs.map(({ key, value, modRevision }) => [key, value, modRevision]),
    [
      ['a', '1', 2],
      ['b', '30', revision + 30],
    ],
  );
  assert.equal(changesIn(await client.backup()).at(-1)?.main, revision + 60);
  client.close();
});

const skip = spawnSync('etcdctl', ['version']).status === 0 ? false : 'etcdctl is not installed';

test('an etcdctl watch fails as compacted when the same backup is restored a second time', {
  skip,
}, async () => {
  const keyspace = await RestorableStore.start();
  const backup = await keyspace.backup();
  await keyspace.restore(backup);
  const flags = ['--endpoints', keyspace.members.endpoints, '--dial-timeout', `${hangMs}ms`];
  const from = await keyspace.put('a', 'first restore');
  const watch = new Child('etcdctl', [...flags, 'watch', 'a', '--rev', `${from}`]);
  await watch.until(({ stdout }) => stdout.includes('first restore'));
  await keyspace.restore(backup);
  assert.match((await watch.ended).stderr, /required revision has been compacted/);
});
