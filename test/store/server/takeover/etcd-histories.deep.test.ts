/**
 * Migrations of real etcd clusters with a history of changes. The store must serve what etcd serves after its own
 * restart. `FIXTURE=test/store/server/takeover/lived` saves some directories for recorded.integration.test.ts.
 */

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { StoreClient } from '../backups.ts';
import { post, program } from '../members.ts';
import { b64, killAndWait, newMemberConfig, sendAllRequestKinds, startServer } from './etcd.ts';
import { EtcdCluster } from './etcd-cluster.ts';
import { newDirectory } from './states.ts';

/** See test/support/etcd/build-others.sh. */
const releases = {
  '3.4.13': 'etcd-3.4.13',
  '3.5.0': 'etcd-3.5.0',
  '3.5.16': 'etcd-3.5.16',
  '3.5.37': 'etcd-3.5.37',
  '3.6': 'etcd',
  '3.7.5': 'etcd-3.7.5',
} as const;

const withSnapshots = '--snapshot-count=4';

/** Delays etcd's database commits, so that most writes exist only in its WAL. */
const lateCommits = '--backend-batch-interval=1h';

function etcdClusterOf(t: TestContext, etcd: string, ...flags: readonly string[]): EtcdCluster {
  const etcdCluster = new EtcdCluster(etcd, ...flags);
  t.after(() => etcdCluster.kill());
  return etcdCluster;
}

for (const [version, etcd] of Object.entries(releases)) {
  for (const flags of version === '3.5.16' ? [[], [withSnapshots]] : [[withSnapshots]]) {
    test(`the store migrates from etcd ${version} after learners were promoted, and members moved and removed ${flags}`, async (t) => {
      const etcdCluster = etcdClusterOf(t, etcd, ...flags);
      await etcdCluster.bootstrap(['a']);
      await etcdCluster.move('a');
      await etcdCluster.compare();
      for (const name of ['b', 'c', 'd']) await etcdCluster.addAndPromote(name);
      await etcdCluster.move('c');
      await etcdCluster.remove('b');
      await etcdCluster.addLearner('e');
      await etcdCluster.write();
      const fixture = `grown-${version}${flags.length > 0 ? '' : '-without-snapshot'}`;
      const { restoreOutput } = await etcdCluster.compare({ fixture });
      assert.match(restoreOutput, /the learner .* is not migrated/);
    });
  }

  test(`the store migrates from a killed etcd ${version} on which authentication was enabled and disabled`, async (t) => {
    const etcdCluster = etcdClusterOf(t, etcd, lateCommits);
    await etcdCluster.bootstrap(['a']);
    await sendAllRequestKinds(etcdCluster.port);
    await etcdCluster.compare();
    await etcdCluster.call('auth/enable');
    etcdCluster.isRoot = true;
    await etcdCluster.call('auth/role/add', { name: 'late' });
    await etcdCluster.write();
    await post(etcdCluster.port, 'kv/put', { key: b64('without a user') });
    const reading = { requestRange: { key: b64('key 0'), revision: 2 } };
    const { token } = await etcdCluster.call('auth/authenticate', {
      name: 'app',
      password: 'second',
    });
    await post(etcdCluster.port, 'kv/put', { key: b64('not of app') }, `${token}`);
    const success = [reading, { requestPut: { key: b64('app/after a refused read') } }];
    await post(etcdCluster.port, 'kv/txn', { success }, `${token}`);
    const { restoreOutput } = await etcdCluster.compare({ fixture: `users-${version}` });
    assert.match(restoreOutput, /^ {2}\d: permission denied$/m);
  });

  for (const names of version === '3.6' ? [['a'], ['a', 'b', 'c']] : [['a', 'b', 'c']]) {
    test(`the store migrates from etcd ${version} with members ${names} after a dry run under load and a kill`, async (t) => {
      const etcdCluster = etcdClusterOf(t, etcd, '--snapshot-count=300');
      await etcdCluster.bootstrap(names);
      const client = await StoreClient.of({ ports: [etcdCluster.port] });
      const acknowledged: string[] = [];
      const writers = Array.from({ length: 16 }, async (_, writer) => {
        for (let at = 0; ; at++) {
          await client.put(`${writer} ${at}`, 'x'.repeat(20 * writer));
          acknowledged.push(b64(`${writer} ${at}`));
          if (at % 10 === 0) await client.delete(`${writer} ${at}-`);
        }
      });
      const ended = Promise.allSettled(writers);
      for (let round = 0; round < 2 || acknowledged.length < 1000; round++) {
        const { status, stdout, stderr } = await etcdCluster.dryRun('a');
        assert.equal(status, 0, stdout + stderr);
        assert.match(stdout, /etcd is still running/);
      }
      const { served } = await etcdCluster.compare({ isBusy: true });
      await ended;
      const keys = new Set(served.kvs.map(({ key }) => key));
      // etcd 3.5.0 can lose a write in a crash.
      if (version !== '3.5.0') assert.ok(acknowledged.every((key) => keys.has(key)));
    });
  }

  test(`the store migrates from etcd ${version} after quorum loss and --force-new-cluster`, async (t) => {
    const etcdCluster = etcdClusterOf(t, etcd, withSnapshots);
    await etcdCluster.bootstrap(['a', 'b', 'c']);
    await etcdCluster.write(9);
    for (const name of ['b', 'c']) await etcdCluster.discard(name);
    await etcdCluster.kill();
    await etcdCluster.start('--force-new-cluster');
    await etcdCluster.write();
    await etcdCluster.compare();
    await etcdCluster.addAndPromote('d');
    await etcdCluster.compare();
  });
}

test('the store migrates from an etcd that was restored on 3.4 and then upgraded to 3.7', async (t) => {
  const etcdCluster = etcdClusterOf(t, releases['3.4.13']);
  await etcdCluster.bootstrap(['a', 'b', 'c']);
  await etcdCluster.write();
  await etcdCluster.bootstrap(
    ['d', 'e'],
    ['etcdctl-3.4.13', 'snapshot', 'restore', await etcdCluster.backup()],
  );
  await etcdCluster.write();
  await etcdCluster.compare({ fixture: 'restored-3.4.13' });
  await etcdCluster.upgrade(releases['3.5.16'], 5);
  await etcdCluster.addAndPromote('f');
  await etcdCluster.move('e');
  await etcdCluster.compare({ fixture: 'upgraded-3.5.16' });
  await etcdCluster.upgrade(releases['3.5.37'], 5);
  await etcdCluster.compare();
  await etcdCluster.upgrade(releases['3.6'], 6);
  await etcdCluster.remove('e');
  await etcdCluster.compare();
  await etcdCluster.upgrade(releases['3.7.5'], 7);
  await etcdCluster.compare({ fixture: 'upgraded-3.7.5' });
});

test('the store migrates from etcd 3.6 with stale members left by a restore on 3.4', async (t) => {
  const etcdCluster = etcdClusterOf(t, releases['3.4.13'], withSnapshots);
  await etcdCluster.bootstrap(['a', 'b']);
  await etcdCluster.write();
  await etcdCluster.bootstrap(
    ['d', 'e'],
    ['etcdctl-3.4.13', 'snapshot', 'restore', await etcdCluster.backup()],
  );
  await etcdCluster.upgrade(releases['3.5.16'], 5);
  // The stale members prevent etcd from raising its cluster version.
  await etcdCluster.upgrade(releases['3.6']);
  await etcdCluster.write(9);
  await etcdCluster.compare({ fixture: 'former-members-3.6' });
});

for (const flags of [[], [withSnapshots]]) {
  test(`the store migrates from etcd 3.6 whose database missed membership changes under 3.5.16 ${flags}`, async (t) => {
    const etcdCluster = etcdClusterOf(t, releases['3.5.16'], ...flags);
    await etcdCluster.bootstrap(['a', 'b']);
    await etcdCluster.addAndPromote('c');
    await etcdCluster.move('c');
    await etcdCluster.write(9);
    // If there was a snapshot, etcd 3.6 reverts member c to its original address, and does not raise the cluster
    // version.
    await etcdCluster.upgrade(releases['3.6']);
    await etcdCluster.write(9);
    const { stdout } = await etcdCluster.dryRun('c');
    const [, url] = /^failure .* listens at (\S+)\. .* member update/m.exec(stdout) ?? [];
    assert.equal(url !== undefined, flags.length > 0, stdout);
    if (url !== undefined) {
      const { members } = await etcdCluster.call('cluster/member/list');
      const ID = (members as { name: string; ID: string }[]).find(({ name }) => name === 'c')?.ID;
      await etcdCluster.call('cluster/member/update', { ID, peerURLs: [url] });
    }
    await etcdCluster.compare();
  });
}

test('the store migrates from etcd 3.5.16 when one voter stopped before the others', async (t) => {
  const etcdCluster = etcdClusterOf(t, releases['3.5.16']);
  await etcdCluster.bootstrap(['a']);
  for (const name of ['b', 'c']) await etcdCluster.addAndPromote(name);
  await etcdCluster.kill(['c']);
  await etcdCluster.write();
  await etcdCluster.compare();
});

test('the store migrates from a restored etcd whose confState still lists the former voters', async (t) => {
  const etcdCluster = etcdClusterOf(t, releases['3.6']);
  await etcdCluster.bootstrap(['a', 'b', 'c']);
  await etcdCluster.write();
  await etcdCluster.bootstrap(
    ['d'],
    ['etcdutl', 'snapshot', 'restore', await etcdCluster.backup()],
  );
  await etcdCluster.write();
  await etcdCluster.compare({ fixture: 'restored-3.6' });
});

test('migration keeps a learner out of the voters, although etcd 3.5.16 lists it as a voter after a member update', async (t) => {
  const etcdCluster = etcdClusterOf(t, releases['3.5.16']);
  await etcdCluster.bootstrap(['a']);
  await etcdCluster.addLearner('b');
  await etcdCluster.move('b');
  const { status } = await post(etcdCluster.port, 'cluster/member/promote', {
    ID: await etcdCluster.idOf('b'),
  });
  assert.notEqual(status, 200);
  await etcdCluster.write();
  // Taking a backup forces etcd to commit its database.
  await etcdCluster.backup();
  await etcdCluster.compare({ fixture: 'updated-learner-3.5.16' });
});

for (const version of ['3.5.16', '3.6'] as const) {
  test(`the store migrates from etcd ${version} that ran without authentication on a backup of this store`, async (t) => {
    const { port, flags } = await newMemberConfig('s', newDirectory());
    const store = await startServer(program, ['serve', ...flags]);
    const root = { name: 'root', password: 'first' };
    await post(port, 'auth/user/add', root);
    await post(port, 'auth/role/add', { name: 'root' });
    await post(port, 'auth/user/grant', { user: 'root', role: 'root' });
    await post(port, 'auth/enable', {});
    const { token } = (await post(port, 'auth/authenticate', root)).body;
    const backup = join(newDirectory(), 'db');
    writeFileSync(backup, await (await StoreClient.of({ ports: [port] })).backup(`${token}`));
    await killAndWait(store);

    const etcdCluster = etcdClusterOf(t, releases[version], lateCommits);
    await etcdCluster.bootstrap(['a'], ['etcdutl', 'snapshot', 'restore', backup]);
    etcdCluster.isRoot = true;
    await etcdCluster.call('auth/disable');
    etcdCluster.isRoot = false;
    await etcdCluster.write();
    const { restoreOutput } = await etcdCluster.compare({ fixture: `back-from-${version}` });
    assert.match(restoreOutput, /authentication is off, as in etcd/);
    await etcdCluster.call('auth/user/delete', { name: 'root' });
    await etcdCluster.compare();
  });
}
