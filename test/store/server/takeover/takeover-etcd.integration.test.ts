/** Migration from a real etcd. `FIXTURE=DIRECTORY` saves the files for takeover.integration.test.ts. */

import assert from 'node:assert/strict';
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { run } from '../../../support/process.ts';
import { StoreClient } from '../backups.ts';
import { post, program } from '../members.ts';
import { killAndWait, newMemberConfig, sendAllRequestKinds, skip, startServer } from './etcd.ts';
import { newDirectory, runRestore, stateOf, stateOfDatabase } from './states.ts';

test("migration replays etcd's WAL with the same result as an etcd restart", {
  skip,
}, async () => {
  const [data, backupDirectory] = [newDirectory(), newDirectory()];
  const { port, peer, flags } = await newMemberConfig('e', data);
  const memberFlags = [...flags, '--initial-cluster', `e=${peer}`, '--bcrypt-cost', '4'];
  const etcd = await startServer('etcd', memberFlags);
  const client = await StoreClient.of({ ports: [port] });
  await client.put('first', 'in the database');
  const first = (await client.backup()).subarray(0, -32);
  await sendAllRequestKinds(port);
  await assert.rejects(runRestore(data, '--data-dir', newDirectory()), /etcd is still running/);
  const dryRun = await run(program, ['restore', data, '--dry-run', ...memberFlags]);
  assert.equal(dryRun.status, 0, dryRun.stdout + dryRun.stderr);
  await killAndWait(etcd);
  writeFileSync(join(data, 'member/snap/db'), first);

  await runRestore(data, '--data-dir', data);
  const again = await startServer('etcd', memberFlags);
  // Once etcd responds to a read, it has applied its log.
  const reader = await StoreClient.of({ ports: [port] });
  await reader.all();
  writeFileSync(join(backupDirectory, 'last.db'), await reader.backup());
  await killAndWait(again);
  assert.deepEqual(await stateOf(data), await stateOfDatabase(join(backupDirectory, 'last.db')));

  const fixture = process.env['FIXTURE'];
  if (fixture === undefined) return;
  const log = readFileSync(join(data, 'member/wal/0000000000000000-0000000000000000.wal'));
  const last = readFileSync(join(backupDirectory, 'last.db'));
  mkdirSync(fixture, { recursive: true });
  const files = { 'first.db': first, 'last.db': last, wal: log.subarray(0, 32 * 1024) };
  for (const [name, bytes] of Object.entries(files)) {
    writeFileSync(join(fixture, `${name}.gz`), gzipSync(bytes));
  }
});

test('a member can start on a directory restored by etcdutl, unless etcd has already run on that directory', {
  skip,
}, async () => {
  const directory = newDirectory();
  const [first, second] = ['first', 'second'].map((name) => join(directory, name)) as [
    string,
    string,
  ];
  const { port, peer, flags } = await newMemberConfig('e', first);
  const memberFlags = [...flags, '--initial-cluster', `e=${peer}`];
  const member = await startServer(program, ['serve', ...memberFlags]);
  const client = await StoreClient.of({ ports: [port] });
  await client.put('key', 'in the backup');
  const root = { name: 'root', password: 'secret' };
  const login = async () => `${(await post(port, 'auth/authenticate', root)).body['token']}`;
  await post(port, 'auth/user/add', root);
  await post(port, 'auth/role/add', { name: 'root' });
  await post(port, 'auth/user/grant', { user: 'root', role: 'root' });
  await post(port, 'auth/enable', {});
  const backup = join(directory, 'backup.db');
  writeFileSync(backup, await client.backup(await login()));
  await killAndWait(member);
  const etcdutlRestore = (target: string) =>
    run('etcdutl', [
      ...['snapshot', 'restore', backup, '--data-dir', target, '--name', 'e'],
      ...['--initial-cluster', `e=${peer}`, '--initial-advertise-peer-urls', peer],
      ...['--bump-revision', '1000', '--mark-compacted'],
    ]);

  assert.equal((await etcdutlRestore(second)).status, 0);
  const again = await startServer(program, ['serve', ...memberFlags, '--data-dir', second]);
  const reader = await StoreClient.of({ ports: [port] });
  await assert.rejects(reader.all(), /user name is empty/);
  await post(port, 'auth/disable', {}, await login());
  const { kvs, revision } = await reader.all();
  assert.deepEqual([kvs.map(({ value }) => value), revision], [['in the backup'], 1002]);
  await killAndWait(again);

  const used = join(directory, 'used');
  await etcdutlRestore(used);
  await killAndWait(await startServer('etcd', [...memberFlags, '--data-dir', used]));
  const { stderr } = await run(program, ['serve', ...memberFlags, '--data-dir', used]);
  assert.match(stderr, /contains etcd data/);
});

for (const count of [1, 3]) {
  test(`migrating ${count} etcd member(s) killed under load keeps every acknowledged write`, {
    skip,
  }, async () => {
    const names = ['a', 'b', 'c'].slice(0, count);
    const data = newDirectory();
    const configs = await Promise.all(names.map((name) => newMemberConfig(name, join(data, name))));
    const cluster = configs.map(({ peer }, at) => `${names[at]}=${peer}`).join();
    const flags = configs.map((config) => [...config.flags, '--initial-cluster', cluster]);
    const ports = configs.map(({ port }) => port);
    const etcds = await Promise.all(flags.map((memberFlags) => startServer('etcd', memberFlags)));
    const client = await StoreClient.of({ ports });
    const acknowledged: string[] = [];
    const writers = Array.from({ length: 32 }, async (_, writer) => {
      for (let at = 0; ; at++) {
        await client.put(`${writer} ${at}`, 'x'.repeat(100 * writer));
        if (acknowledged.push(`${writer} ${at}`) === 600)
          for (const etcd of etcds) void killAndWait(etcd);
      }
    });
    await Promise.allSettled(writers);
    await Promise.all(etcds.map(killAndWait));

    // As docs/store/backup.md says, all members get the most complete log.
    const logEnds = [];
    for (const name of names) {
      const { etcd } = await runRestore(join(data, name), '--data-dir', newDirectory());
      logEnds.push({ name, term: etcd?.last.term ?? 0, index: etcd?.last.index ?? 0 });
    }
    const [best] = logEnds.sort((a, b) => b.term - a.term || b.index - a.index);
    const copy = newDirectory();
    cpSync(join(data, best?.name ?? ''), copy, { recursive: true });
    for (const memberFlags of flags) {
      const { status, stderr } = await run(program, ['restore', copy, ...memberFlags]);
      assert.equal(status, 0, stderr);
    }
    const members = await Promise.all(
      flags.map((memberFlags) => startServer(program, ['serve', ...memberFlags])),
    );
    const store = await StoreClient.of({ ports });
    const [ours, earlier] = [await store.all(), await store.all({ revision: 300 })];
    const keys = new Set(ours.kvs.map(({ key }) => key));
    assert.deepEqual(
      acknowledged.filter((key) => !keys.has(key)),
      [],
    );
    const { body } = await post(ports[0], 'cluster/member/list', {});
    assert.equal((body['members'] as unknown[]).length, count);
    await Promise.all(members.map(killAndWait));

    // etcd can still start on its unchanged files. Its new leader may drop unacknowledged writes.
    const again = await Promise.all(flags.map((memberFlags) => startServer('etcd', memberFlags)));
    const etcd = await StoreClient.of({ ports });
    const theirs = await etcd.all();
    assert.deepEqual(
      theirs.kvs,
      ours.kvs.filter((kv) => kv.modRevision <= theirs.revision),
    );
    if (count === 1) assert.equal(theirs.revision, ours.revision);
    assert.deepEqual((await etcd.all({ revision: 300 })).kvs, earlier.kvs);
    await Promise.all(again.map(killAndWait));
  });
}
