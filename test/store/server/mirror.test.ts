/** `etcdctl make-mirror` between two stores. */

import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { Child } from '../../process.ts';
import { StoreClient, writtenTo } from './backups.ts';
import { Members } from './members.ts';

const canMirror = spawnSync('etcdctl', ['make-mirror', '--help'], {
  env: { ...process.env, ETCDCTL_API: '3' },
});
const skip = canMirror.status === 0 ? false : 'etcdctl is not installed';

test('a mirror has all keys, and follows each change', { skip }, async () => {
  const [from, to] = [await Members.start(1), await Members.start(1)];
  const [source, target] = [await StoreClient.of(from), await StoreClient.of(to)];
  await writtenTo(source);
  const pairs = async (client: StoreClient): Promise<string> =>
    (await client.all()).kvs.map(({ key, value }) => `${key}=${value}`).join();
  const untilEqual = async (): Promise<void> => {
    const expected = await pairs(source);
    while ((await pairs(target)) !== expected) {
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
  };
  const args = ['--endpoints', from.endpoints, 'make-mirror', to.endpoints];
  const mirror = new Child('etcdctl', args, { ETCDCTL_API: '3' });
  await untilEqual();
  await source.put('key 1', 'later');
  await source.delete('key 2');
  await untilEqual();
  mirror.process.kill();
  await mirror.ended;
  for (const client of [source, target]) client.close();
});
