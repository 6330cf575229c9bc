/** The output and the exit status of `raftwright explore`. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { exploreCommand } from '../../../src/lab/cli/explore-command.ts';
import { runInProcess } from '../../cli/run-in-process.ts';
import { repositoryFile, run } from '../../support/process.ts';

test('explore exits with 0 if no invariant is violated, and --json prints one line', () => {
  const { status, output } = runInProcess(exploreCommand, 'alone', '--json');
  assert.equal(status, 0);
  const { verdict, world, states, rule } = JSON.parse(output);
  assert.deepEqual({ verdict, world, rule }, { verdict: 'complete', world: 'alone', rule: null });
  assert.ok(states > 1000);
});

test('explore exits with 2 when stopped by --max-states', () => {
  const { status, output } = runInProcess(exploreCommand, 'alone', '--max-states', '100');
  assert.equal(status, 2);
  assert.match(output, /stopped by --max-states/);
});

test('explore --list prints the available models (worlds), and an unknown world is a usage error', async () => {
  const { stdout } = await run(repositoryFile('bin/raftwright'), ['explore', '--list']);
  assert.match(stdout, /^figure-8 +Figure 8 of the paper/m);
  const { status, output } = runInProcess(exploreCommand, 'figure-9');
  assert.equal(status, 254);
  assert.match(output, /unknown world "figure-9"/);
});
