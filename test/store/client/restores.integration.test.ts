/** The client's behaviour when the store is restored or replaced at the same addresses. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { cpSync, rmSync } from 'node:fs';
import { after, test } from 'node:test';
import { connect, type StoreClient } from '../../../src/store/client/index.ts';
import { hangMs } from '../../support/process.ts';
import { RestorableStore } from '../server/restorable-store.ts';

const keepsRevisions = ['--mark-compacted=false'];
const replaced = { name: 'StoreError', code: 11 };

async function start(): Promise<readonly [RestorableStore, StoreClient<string>]> {
  const servers = await RestorableStore.start();
  const store = connect({ endpoints: [servers.members.endpoints], timeoutMs: hangMs });
  after(() => store.close());
  return [servers, store];
}

test('after each kind of restore, a client watch fails, and follow() rereads its keys', async () => {
  const [servers, store] = await start();
  await store.put('a', 'backup');
  const backup = await servers.backup();
  const states = store.follow('a');
  const until = async (value: string | undefined): Promise<void> => {
    while ((await states.next()).value?.get('a') !== value);
  };
  const restores = [
    [backup, keepsRevisions],
    [backup, []],
    [backup, []],
    [backup, ['--bump-revision', '5']],
    [null, []],
  ] as const;
  for (const [source, flags] of restores) {
    await servers.put('a', 'later');
    await until('later');
    const watch = store.watch('a');
    await watch.ready;
    await servers.restore(source, flags);
    await assert.rejects(watch.next(), replaced);
    await until(source === null ? undefined : 'backup');
  }
});

test('a watch fails when a restore lowers the revision but keeps the cluster ID', async () => {
  const [servers, store] = await start();
  const { members } = servers;
  const [own, copy] = [members.directoryOf(0), `${members.directoryOf(0)}.copy`];
  await members.kill(0, 'SIGTERM');
  cpSync(own, copy, { recursive: true });
  await members.restart(0);
  await store.put('a', 'later');
  const watch = store.watch('a');
  await watch.ready;
  await members.kill(0);
  rmSync(own, { recursive: true });
  cpSync(copy, own, { recursive: true });
  await members.restart(0);
  await assert.rejects(watch.next(), replaced);
});

test('a watch fails if its start revision was obtained before a restore', async () => {
  const [servers, store] = await start();
  const backup = await servers.backup();
  const revision = await store.put('a', 'later');
  await servers.restore(backup, keepsRevisions);
  await servers.put('a', 'other');
  await assert.rejects(store.watch('a', { from: revision + 1 }).ready, replaced);
});

test('a client transaction is retried after a restore, even if the restored store reuses the same revision numbers', async () => {
  const [servers, store] = await start();
  const backup = await servers.backup();
  const revision = await store.put('a', 'earlier');
  const read: unknown[] = [];
  await store.transaction(async (tx) => {
    read.push(await tx.get('a'));
    if (read.length === 1) {
      await servers.restore(backup, keepsRevisions);
      assert.equal(await servers.put('a', 'restored'), revision);
    }
    tx.put('b', String(read.at(-1)));
  });
  assert.deepEqual(read, ['earlier', 'restored']);
  assert.equal(await store.get('b'), 'restored');
});

test('a paginated range never mixes pages from before and after a restore', async () => {
  const [servers, store] = await start();
  await Promise.all(Array.from({ length: 501 }, (_, at) => store.put(`${at}`, '')));
  const entries = store.range({ prefix: '' });
  await entries.next();
  await servers.restore(await servers.backup(), keepsRevisions);
  await assert.rejects(async () => {
    for await (const _ of entries);
  }, replaced);
});

test('a lock is lost after a restore, even if the backup contains its lease', async () => {
  const [servers, store] = await start();
  const lock = await store.lock('work', { ttlSeconds: 3600 });
  const lost = once(lock.signal, 'abort');
  const waiting = assert.rejects(store.lock('work', { ttlSeconds: 3600 }), /restored or replaced/);
  while ((await store.count({ prefix: 'work/' })) < 2);
  await servers.restore(await servers.backup());
  await Promise.all([lost, waiting]);
  assert.match(String(lock.signal.reason), /restored or replaced/);
});
