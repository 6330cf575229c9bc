/** Deletions of many keys, and of large ones. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect, StoreError } from '../../../../src/store/client/index.ts';
import { Members, post } from '../members.ts';

/** The number of keys, chosen to exceed JavaScript's limit on function arguments. */
const keys = 130_000;
/** The maximum number of operations in a transaction. */
const maxTxnOps = 128;
const writers = 16;

test('a watch receives an event for every key of a large deletion', async () => {
  const { ports } = await Members.start(1, ['--unsafe-no-fsync']);
  const store = connect({ endpoints: [`http://127.0.0.1:${ports[0]}`] });
  let next = 0;
  const write = async (): Promise<void> => {
    while (next < keys) {
      const puts = Array.from({ length: Math.min(maxTxnOps, keys - next) }, () => ({
        put: `k${next++}`,
        value: '',
      }));
      await store.commit({ do: puts });
    }
  };
  await Promise.all(Array.from({ length: writers }, write));
  const watch = store.watch({ prefix: 'k' });
  await watch.ready;
  // On a slow machine, the request may time out. The deletion still completes.
  const deleting = store.delete({ prefix: 'k' }).catch((error) => {
    assert.ok(error instanceof StoreError, String(error));
  });
  const deleted = new Set<string>();
  const revisions = new Set<number>();
  for await (const { kind, key, revision } of watch) {
    assert.equal(kind, 'delete');
    deleted.add(key);
    revisions.add(revision);
    if (deleted.size === keys) break;
  }
  assert.equal(revisions.size, 1);
  await deleting;
  assert.equal(await store.count({ prefix: 'k' }), 0);
  await store.close();
});

interface Deletion {
  readonly deleted: string;
  readonly prev_kvs: readonly { readonly key: string; readonly value: string }[];
}

test('every member returns the previous values of a large deletion', async () => {
  const { ports } = await Members.start(3, ['--unsafe-no-fsync']);
  const store = connect({ endpoints: ports.map((port) => `http://127.0.0.1:${port}`) });
  const value = 'v'.repeat(15_000);
  const names = Array.from({ length: 100 }, (_, at) => `k${at}`).sort();
  for (const port of ports) {
    await Promise.all(names.map((key) => store.put(key, value)));
    const [key, range_end] = ['k', 'l'].map((text) => Buffer.from(text).toString('base64'));
    const { status, body } = await post(port, 'kv/deleterange', { key, range_end, prev_kv: true });
    assert.equal(status, 200, JSON.stringify(body));
    const { deleted, prev_kvs: before } = body as unknown as Deletion;
    assert.equal(deleted, `${names.length}`);
    const found = before.map((kv) => {
      assert.equal(Buffer.from(kv.value, 'base64').toString(), value);
      return Buffer.from(kv.key, 'base64').toString();
    });
    assert.deepEqual(found, names);
  }
  await store.close();
});
