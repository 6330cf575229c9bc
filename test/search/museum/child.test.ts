/** Tests which terminations of a detector's process count as detecting a bug. */

import assert from 'node:assert/strict';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { runNode } from './child.ts';

const run = (script: string, cpuSeconds: number) =>
  runNode({ directory: tmpdir() }, ['-e', script], { cpuSeconds });

test('runNode reports a process that exceeds its CPU time limit as timed out', async () => {
  assert.equal((await run('for (;;);', 1)).end, 'timed out');
});

test('runNode reports the signal of a process that aborts', async () => {
  assert.equal((await run('process.abort()', 60)).end, 'killed by SIGABRT');
});

for (const signal of ['SIGKILL', 'SIGTERM']) {
  test(`runNode rejects when the process is killed by an external ${signal}`, async () => {
    await assert.rejects(run(`process.kill(process.pid, '${signal}')`, 60), new RegExp(signal));
  });
}
