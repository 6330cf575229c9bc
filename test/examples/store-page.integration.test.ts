/** The code in docs/store/in-your-program.md compiles, and its tests pass. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hangMs, run } from '../process.ts';
import { codeOf, compile } from './page-code.ts';

test('the code of the page compiles, and its two tests pass', { timeout: hangMs }, async () => {
  const [store, cluster, member] = codeOf('in-your-program');
  // The member needs three machines.
  const given = `import { once } from 'node:events';\ndeclare function bill(signal: AbortSignal): Promise<void>;\n`;
  const program = `${given}${store}${cluster}export async function member() {\n${member}}\n`;
  const args = ['--test-reporter=tap', await compile('store', program)];
  const { status, stdout } = await run(process.execPath, args, { NODE_TEST_CONTEXT: '' });
  assert.match(stdout, /^# pass 2$/m);
  assert.equal(status, 0);
});
