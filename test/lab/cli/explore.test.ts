/** The output and the exit status of `raftwright explore`. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { exploreCommand } from '../../../src/lab/cli/explore-command.ts';
import { runHere } from '../../cli/run-here.ts';
import { repositoryFile, run } from '../../support/process.ts';

test('a world without a broken rule ends with 0, and --json says so in one line', () => {
  const { status, said } = runHere(exploreCommand, 'alone', '--json');
  assert.equal(status, 0);
  const { verdict, world, states, rule } = JSON.parse(said);
  assert.deepEqual({ verdict, world, rule }, { verdict: 'complete', world: 'alone', rule: null });
  assert.ok(states > 1000);
});

test('a visit that is ended early is no verdict: 2', () => {
  const { status, said } = runHere(exploreCommand, 'alone', '--max-states', '100');
  assert.equal(status, 2);
  assert.match(said, /stopped by --max-states/);
});

test('--list names the worlds; an unknown one is an error of usage', async () => {
  const { stdout } = await run(repositoryFile('bin/raftwright'), ['explore', '--list']);
  assert.match(stdout, /^figure-8 +Figure 8 of the paper/m);
  const { status, said } = runHere(exploreCommand, 'figure-9');
  assert.equal(status, 254);
  assert.match(said, /no world figure-9/);
});
