/** strace makes the reads of a real member hang, as a lost network volume does. */

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { cachedMs } from '../../../../src/persistence/disk/pooled-reads.ts';
import { Child, hangMs } from '../../../support/process.ts';
import { Members, post } from '../members.ts';
import { skip } from './injection.ts';

function get(port: number, path: string): Promise<Response> {
  return fetch(`http://127.0.0.1:${port}/${path}`, { signal: AbortSignal.timeout(hangMs) });
}

/** Puts other keys until the memtable is flushed to an SSTable. */
async function flush(port: number): Promise<void> {
  // Keep the blocks small, because large ones are always read in the thread pool.
  const value = randomBytes(10_000).toString('base64');
  const newPut = () => ({ requestPut: { key: randomBytes(9).toString('base64'), value } });
  const hasTables = async (): Promise<boolean> =>
    /^raftwright_tables_bytes [1-9]/m.test(await (await get(port, 'metrics')).text());
  while (!(await hasTables()))
    await post(port, 'kv/txn', { success: Array.from({ length: 100 }, newPut) });
}

test('a member answers probes and metrics while a disk read hangs', { skip }, async () => {
  const members = await Members.start(1, ['--keys-in-memory-bytes', '0']);
  const [port = 0] = members.ports;
  const key = 'a2V5';
  await post(port, 'kv/put', { key });
  await flush(port);
  // The puts may have prefetched the key's block. Unlike a lost volume, strace also hangs reads from the page cache.
  await sleep(cachedMs + 1000);
  const strace = new Child('strace', [
    ...['-f', '-p', `${members.pidOf(0)}`],
    ...['-e', 'trace=pread64', '-e', 'inject=pread64:delay_enter=3600s'],
  ]);
  try {
    await strace.until(({ stderr }) => stderr.includes('attached'));
    const reading = post(port, 'kv/range', { key, serializable: true });
    await strace.until(({ stderr }) => stderr.includes('pread64('));
    for (const path of ['livez', 'readyz', 'metrics'])
      assert.equal((await get(port, path)).status, 200, path);
    assert.equal(await Promise.race([reading, 'pending']), 'pending');
    strace.process.kill('SIGKILL');
    assert.equal((await reading).body['count'], '1');
  } finally {
    // A traced member cannot exit while its read hangs.
    strace.process.kill('SIGKILL');
  }
});
