/** A member process frees its disk space. */

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { connect } from '../../../../src/store/client/index.ts';
import { Members, post } from '../members.ts';

const keys = 400;
const valueBytes = 4000;

function tableBytes(members: Members): number {
  const directory = join(members.directoryOf(0), 'state');
  const sizeOf = (name: string): number =>
    statSync(join(directory, name), { throwIfNoEntry: false })?.size ?? 0;
  return readdirSync(directory).reduce((sum, name) => sum + sizeOf(name), 0);
}

test('an idle store frees disk space after a compaction', async () => {
  const members = await Members.start(1, [
    '--unsafe-no-fsync',
    '--snapshot-count=50',
    '--memtable-bytes=100000',
  ]);
  const [port] = members.ports;
  using store = connect({ endpoints: [`http://127.0.0.1:${port}`] });
  const watch = store.watch({ prefix: 'k' });
  await watch.ready;
  for (let at = 0; at < keys; at++) {
    await store.put(`k${at}`, randomBytes(valueBytes / 2).toString('hex'));
    // Run every kind of read, because each pins SSTables and must release them when it ends.
    if (at % 50 > 0) continue;
    await store.get('k0');
    await store.count({ prefix: 'k' });
    await (await store.lock('lock')).release();
    await post(port, 'maintenance/hash', {});
  }
  while (tableBytes(members) < (keys * valueBytes) / 2) await setTimeout(10);
  await store.delete({ prefix: 'k' });
  await store.put('kept', 'value');
  const revision = (await store.entry('kept'))?.modRevision;
  assert.equal((await post(port, 'kv/compaction', { revision })).status, 200);
  while (tableBytes(members) > 10_000) await setTimeout(10);
  await store.put('later', 'value');
  await members.kill(0);
  await members.restart(0);
  assert.deepEqual([await store.get('kept'), await store.count({ prefix: '' })], ['value', 2]);
});
