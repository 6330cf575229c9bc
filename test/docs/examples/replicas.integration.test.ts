/** The periodic job of examples/replicas, through a kill and a pause. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hangMs, repositoryFile, run } from '../../support/process.ts';
import { shownIn } from './shown.ts';

test('each period is billed exactly once', { timeout: hangMs }, async () => {
  const [shown] = shownIn('examples/replicas/README.md');
  assert.ok(shown !== undefined);
  const program = repositoryFile(shown.command[1] ?? '');
  const { status, stdout, stderr } = await run(process.execPath, [program]);
  assert.match(stdout, shown.output, stderr);
  assert.deepEqual([status, stderr], [0, '']);
});
