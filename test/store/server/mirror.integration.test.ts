/** `etcdctl make-mirror` between two stores. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { Child, hangMs } from '../../support/process.ts';
import { StoreClient, writeSampleData } from './backups.ts';
import { Members } from './members.ts';

const canMirror = spawnSync('etcdctl', ['make-mirror', '--help'], {
  env: { ...process.env, ETCDCTL_API: '3' },
});
const skip = canMirror.status === 0 ? false : 'etcdctl is not installed';

async function pairsOf(client: StoreClient): Promise<string[]> {
  return (await client.all()).kvs.map(({ key, value }) => `${key}=${value}`);
}

test('etcdctl make-mirror copies all keys, and follows each change', {
  skip,
  timeout: hangMs,
}, async (t) => {
  const [from, to] = [await Members.start(1), await Members.start(1)];
  const [source, target] = [await StoreClient.of(from), await StoreClient.of(to)];
  await writeSampleData(source);
  // This key marks the end of the copy, because make-mirror copies existing keys in key order and then later changes.
  await source.put('the last', 'copied');
  const args = ['--endpoints', from.endpoints, 'make-mirror', to.endpoints];
  const mirror = new Child('etcdctl', args, { ETCDCTL_API: '3' });
  t.after(async () => {
    mirror.process.kill();
    await mirror.ended;
    for (const client of [source, target]) client.close();
  });
  const untilMirrored = async (pair: string): Promise<void> => {
    while (!(await pairsOf(target)).includes(pair)) {
      assert.equal(mirror.process.exitCode, null, mirror.stderr);
      await setTimeout(10);
    }
  };

  await untilMirrored('the last=copied');
  assert.deepEqual(await pairsOf(target), await pairsOf(source));

  await source.put('key 1', 'later');
  await source.delete('key 2');
  await source.put('the last', 'changed');
  await untilMirrored('the last=changed');
  assert.deepEqual(await pairsOf(target), [
    ...['key 0=14', 'key 1=later', 'key 3=again', 'key 4=18', 'key 5=19', 'key 6=13'],
    ...['leased=yes', 'the last=changed'],
  ]);
});
