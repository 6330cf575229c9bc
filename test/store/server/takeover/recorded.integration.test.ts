/** Migrations of recorded etcd directories with a history of changes. etcd-histories.deep.test.ts creates them. */

import assert from 'node:assert/strict';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { AccessState } from '../../../../src/store/mvcc/access.ts';
import { readBootstrap } from '../../../../src/store/server/cluster/bootstrap.ts';
import { formatInitialCluster } from '../../../../src/store/server/restore/plan.ts';
import { newDirectory, recordedEtcd, recordedNames, runRestore, stateOf } from './states.ts';

const migrate = ({ data, name }: ReturnType<typeof recordedEtcd>) =>
  runRestore(data, '--data-dir', data, '--name', name);

for (const recording of recordedNames()) {
  test(`${recording}: after migration from etcd, the store serves what etcd served after its restart`, async () => {
    const etcd = recordedEtcd(recording);
    const { data, served } = etcd;
    const { from, bumpRevision } = await migrate(etcd);
    const { keys, access } = await stateOf(data);
    const members = readBootstrap({ dataDir: data })?.etcdPeerURLs ?? [];
    assert.deepEqual(members.map(([name, urls]) => `${name}=${urls}`).sort(), served.voters);
    assert.deepEqual([from, bumpRevision], [served.revision, 0]);
    assert.equal((access as AccessState).isEnabled, served.isEnabled);
    assert.deepEqual(
      keys.map(([key, { value, modRevision }]) => [key, value, `${modRevision}`]),
      served.kvs.map(({ key, value = '', mod_revision }) => [atob(key), atob(value), mod_revision]),
    );
  });
}

test('the etcd migration report counts rejected writes by reason', async () => {
  const rejectedWritesIn = async (recording: string) =>
    Object.fromEntries((await migrate(recordedEtcd(recording))).etcd?.refused ?? []);
  // Up to 3.6, etcd ignores a transaction's reads during WAL replay, so they cannot make it fail.
  assert.deepEqual(await rejectedWritesIn('users-3.6'), {
    'user name is empty': 1,
    'permission denied': 1,
  });
  assert.deepEqual(await rejectedWritesIn('users-3.7.5'), {
    'user name is empty': 1,
    'permission denied': 2,
  });
  assert.deepEqual(await rejectedWritesIn('back-from-3.6'), {});
});

test('authentication stays off when data that etcd served without authentication is migrated back to the store', async () => {
  const database = join(recordedEtcd('back-from-3.6').data, 'member/snap/db');
  const { findings } = await runRestore(database, '--data-dir', newDirectory());
  assert.match(findings.map(({ text }) => text).join(), /is off, as in etcd.*etcdctl auth enable/);
});

test("migration skips a corrupt etcd snapshot, and without any snapshot requires etcd's member lists to agree", async () => {
  const snapshotsOf = ({ data }: ReturnType<typeof recordedEtcd>): string[] =>
    readdirSync(join(data, 'member/snap'))
      .filter((name) => name.endsWith('.snap'))
      .map((name) => join(data, 'member/snap', name));
  const withoutSnapshots = (recording: string) => {
    const etcd = recordedEtcd(recording);
    for (const path of snapshotsOf(etcd)) rmSync(path);
    return etcd;
  };
  const corrupt = recordedEtcd('restored-3.4.13');
  for (const path of snapshotsOf(corrupt)) {
    writeFileSync(
      path,
      readFileSync(path, 'latin1').replaceAll('127.0.0.1', '127.0.0.2'),
      'latin1',
    );
  }
  assert.equal(formatInitialCluster(await migrate(corrupt)), corrupt.served.voters.join());
  const agreeing = withoutSnapshots('grown-3.5.37');
  assert.equal(formatInitialCluster(await migrate(agreeing)), agreeing.served.voters.join());
  await assert.rejects(migrate(withoutSnapshots('grown-3.5.16')), /members cannot be determined/);
});
