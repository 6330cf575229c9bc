/** Pins the released JSON keys that are computed, and that released-names therefore cannot find in the sources. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { repositoryFile, run } from '../../support/process.ts';

const missing = (keys: readonly string[], object: object): string[] =>
  keys.filter((key) => !(key in object));

test('simulate --store --json has the modes and exemptions of every release', async () => {
  const released = JSON.parse(
    readFileSync(repositoryFile('test/system/package/released-keys.json'), 'utf8'),
  );
  const args = ['simulate', '--store', '--seed', '1', '--steps', '1', '--json'];
  const { modes, exemptions } = JSON.parse(
    (await run(repositoryFile('bin/raftwright'), args)).stdout,
  );
  assert.deepEqual(missing(released.modes, modes), []);
  assert.deepEqual(missing(released.exemptions, exemptions), []);
});
