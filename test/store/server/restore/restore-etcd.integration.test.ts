/** Tests restoring the store's backups into etcd, and etcd's backups into the store. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import {
  authenticateRequest,
  authenticateResponse,
  nameRequest,
  userAddRequest,
  userGrantRoleRequest,
} from '../../../../src/store/api/auth.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { Child, run } from '../../../support/process.ts';
import { StoreClient, writeSampleData } from '../backups.ts';
import { Members } from '../members.ts';

const hasEtcd = ['etcd --version', 'etcdutl version'].every(
  (command) => spawnSync('/bin/sh', ['-c', command]).status === 0,
);
const skip = hasEtcd ? false : 'etcd and etcdutl are not installed: make integration';

/** Restores a backup with etcdutl, and starts etcd on it. Returns etcd's client port. */
async function startEtcdFrom(t: TestContext, backup: string): Promise<number> {
  const [port = 0, peerPort] = await freePorts(2);
  const [url, peerUrl] = [`http://127.0.0.1:${port}`, `http://127.0.0.1:${peerPort}`];
  const data = mkdtempSync(join(tmpdir(), 'raftwright-etcd-'));
  const cluster = ['--initial-cluster', `e=${peerUrl}`, '--initial-advertise-peer-urls', peerUrl];
  const memberFlags = ['--name', 'e', '--data-dir', data, ...cluster];
  const restored = await run('etcdutl', ['snapshot', 'restore', backup, ...memberFlags]);
  assert.equal(restored.status, 0, restored.stderr);
  const listening = ['--listen-client-urls', url, '--advertise-client-urls', url];
  const etcd = new Child('etcd', [...memberFlags, ...listening, '--listen-peer-urls', peerUrl]);
  t.after(async () => {
    etcd.process.kill('SIGKILL');
    await etcd.ended;
    rmSync(data, { recursive: true });
  });
  await etcd.until(({ stderr }) => stderr.includes('ready to serve client requests'));
  return port;
}

function backupPath(t: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-backup-'));
  t.after(() => rmSync(directory, { recursive: true }));
  return join(directory, 'backup.db');
}

const root = { name: 'root', password: 'secret' };

async function enableAuth(client: StoreClient): Promise<void> {
  await client.call('Auth/UserAdd', userAddRequest.encode(root));
  await client.call('Auth/RoleAdd', nameRequest.encode({ name: 'root' }));
  const grant = userGrantRoleRequest.encode({ user: 'root', role: 'root' });
  await client.call('Auth/UserGrantRole', grant);
  await client.call('Auth/AuthEnable');
}

async function login(client: StoreClient, user: object): Promise<string> {
  const response = await client.call('Auth/Authenticate', authenticateRequest.encode(user));
  return authenticateResponse.decode(response).token;
}

test("etcd requires the store's passwords after a restore, and locks out a user whose hash it cannot verify", {
  skip,
}, async (t) => {
  const path = backupPath(t);
  const store = await StoreClient.of(await Members.start(1));
  const withScrypt = { name: 'long', password: 'x'.repeat(73) };
  await store.call('Auth/UserAdd', userAddRequest.encode(withScrypt));
  await enableAuth(store);
  writeFileSync(path, await store.backup(await login(store, root)));
  const etcd = await StoreClient.of({ ports: [await startEtcdFrom(t, path)] });
  await assert.rejects(etcd.all(), /user name is empty/);
  await assert.rejects(login(etcd, withScrypt), /authentication failed/);
  assert.notEqual(await login(etcd, root), '');
  for (const client of [store, etcd]) client.close();
});

test('backups preserve every revision from the store to etcd, and back', {
  skip,
}, async (t) => {
  const path = backupPath(t);
  const first = await StoreClient.of(await Members.start(1));
  await writeSampleData(first);
  writeFileSync(path, await first.backup());
  const status = await run('etcdutl', ['snapshot', 'status', path, '-w', 'json']);
  assert.equal(JSON.parse(status.stdout).totalKey, 8, status.stderr);

  const port = await startEtcdFrom(t, path);
  const second = await StoreClient.of({ ports: [port] });
  await second.put('from', 'etcd');
  writeFileSync(path, await second.backup());

  const third = await StoreClient.of(
    await Members.startFromBackup(1, path, ['--mark-compacted=false']),
  );
  const { revision } = await third.all();
  const stateAt = (client: StoreClient, at: number) =>
    client.all({ revision: at }).then(({ kvs }) => kvs);
  for (let at = 12; at <= revision; at++) {
    const expected = await stateAt(second, at);
    assert.deepEqual(await stateAt(third, at), expected, `revision ${at}`);
    if (at < revision) assert.deepEqual(await stateAt(first, at), expected, `revision ${at}`);
  }

  await enableAuth(second);
  writeFileSync(path, await second.backup(await login(second, root)));
  const fourth = await StoreClient.of(await Members.startFromBackup(1, path));
  await assert.rejects(fourth.all(), /user name is empty/);
  await assert.rejects(login(fourth, { ...root, password: 'wrong' }), /authentication failed/);
  assert.notEqual(await login(fourth, root), '', 'password hashes from etcd are accepted');
  for (const client of [first, second, third, fourth]) client.close();
});
