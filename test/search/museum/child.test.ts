/** Which ends of a net's process count as a catch. */

import assert from 'node:assert/strict';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { runNode } from './child.ts';

const run = (script: string, processorSeconds: number) =>
  runNode({ directory: tmpdir() }, ['-e', script], { processorSeconds });

test('a program that uses up its processor time never ends', async () => {
  assert.equal((await run('for (;;);', 1)).end, 'it never ends');
});

test('a program that aborts has ended by its defect', async () => {
  assert.equal((await run('process.abort()', 60)).end, 'ended by SIGABRT');
});

for (const signal of ['SIGKILL', 'SIGTERM']) {
  test(`a program that gets ${signal} from outside has caught nothing`, async () => {
    await assert.rejects(run(`process.kill(process.pid, '${signal}')`, 60), new RegExp(signal));
  });
}
