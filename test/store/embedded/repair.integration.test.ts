/** Tests that the store and client returned by `startStore` stay usable while their member repairs corruption. */

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { type Store, startStore } from '../../../src/store/embedded/index.ts';
import { freeAddresses, until } from '../../cluster/transport/tcp-helpers.ts';
import { firstFileEndingIn, flipBit } from '../../library/tcp-cluster.ts';
import { hangMs } from '../../support/process.ts';

async function startMembers(t: TestContext) {
  const root = mkdtempSync(join(tmpdir(), 'raftwright-embedded-'));
  const peers = await freeAddresses('a', 'b', 'c');
  const stores: Store[] = [];
  const lines: string[] = [];
  const stopAll = (): Promise<unknown> => Promise.all(stores.map((store) => store.stop()));
  t.after(async () => {
    await stopAll();
    rmSync(root, { recursive: true });
  });
  const start = async (name: string, flags = ['--rejoin']): Promise<Store> => {
    const store = await startStore({
      name,
      peers,
      flags,
      directory: join(root, name),
      rootPassword: 'secret',
      allowOpenPeerPort: true,
      timeoutMs: hangMs,
      log: ({ msg }) => lines.push(`${name}: ${msg}`),
    });
    stores.push(store);
    return store;
  };
  const [a, b, c] = [await start('a'), await start('b'), await start('c')];
  await Promise.all([a.ready, b.ready, c.ready]);
  await a.client.put('key', 'first');
  const corruptA = (): Promise<void> => flipBit(firstFileEndingIn(join(root, 'a'), '.wal'), 250);
  return { a, b, c, root, start, stopAll, damageA: corruptA, lines };
}

test('an embedded member keeps its endpoint while it repairs corruption, and its client and an open watch keep working', async (t) => {
  const { a, b, damageA: corruptA, lines } = await startMembers(t);
  const changes = a.client.watch('key', { from: 1 })[Symbol.asyncIterator]();
  assert.equal((await changes.next()).value?.value, 'first');
  await corruptA();
  await until('a quarantines its corrupt files', () =>
    lines.some((line) => /^a: .*quarantined its damaged files/.test(line)),
  );
  assert.equal(await a.client.get('key'), 'first');
  await b.client.put('key', 'second');
  assert.equal((await changes.next()).value?.value, 'second');
  await a.client.put('key', 'third');
  await changes.return?.();
  await a.stop();
  assert.equal(await a.ended, null);
});

test('a corrupt embedded member can start before its peers, and be stopped while it waits for them', async (t) => {
  const { start, stopAll, damageA: corruptA } = await startMembers(t);
  await stopAll();
  await corruptA();
  await assert.rejects(start('a', []), /\.wal.* is damaged.*--rejoin/);
  const waiting = await start('a');
  await waiting.stop();
  assert.equal(await waiting.ended, null);
  const a = await start('a');
  await start('b');
  await start('c');
  await a.ready;
  assert.equal(await a.client.get('key'), 'first');
});

test('a wiped member reports ready only once it is a voter again, so that the next member can be wiped safely', async (t) => {
  const { a, b, c, start, root } = await startMembers(t);
  for (const [name, old] of Object.entries({ a, b, c })) {
    await old.stop();
    rmSync(join(root, name), { recursive: true });
    const { client, ready } = await start(name);
    if (name === 'b') await ready;
    let health = await client.health({ timeoutMs: hangMs });
    while (name !== 'b' && !health.isReady) health = await client.health();
    assert.deepEqual(
      health.members.map(({ isLearner }) => isLearner),
      [false, false, false],
    );
    assert.equal(await client.get('key'), 'first');
  }
});
