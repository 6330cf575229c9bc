/** The experiments of docs/learn/change-the-core.md. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { parseTestFlags } from '../../src/lab/cli/test-command.ts';
import { parseNodeFlags } from '../../src/maelstrom/node-flags.ts';
import { repositoryFile } from '../support/process.ts';
import { experimentPattern, experimentsPage } from './experiments.ts';

test('each of the five experiments has valid flags, and results in which the default is valid', () => {
  const experiments = [...readFileSync(experimentsPage, 'utf8').matchAll(experimentPattern)];
  assert.equal(experiments.length, 5);
  for (const [text] of experiments) {
    assert.match(text, /^verdict +valid /m);
    for (const [, flags = ''] of text.matchAll(/^run \w+ (.*)/gm)) {
      const args = ['--bin', repositoryFile('bin/lin-kv'), ...flags.split(' ')];
      assert.notEqual(parseNodeFlags(parseTestFlags(args, () => {}).options.args, {}), null);
    }
  }
});
