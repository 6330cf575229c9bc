/** Runs the store simulation on more seeds than coverage.integration.test.ts, in parallel through the CLI. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { repositoryFile, run } from '../../support/process.ts';

test('every response matches the model in store simulation seeds 21 to 300', async () => {
  const args = ['simulate', '--store', '--seeds', '21..300'];
  const { status, stdout, stderr } = await run(repositoryFile('bin/raftwright'), args);
  assert.equal(status, 0, stdout + stderr);
  assert.match(stdout, /^280 runs/m);
});
