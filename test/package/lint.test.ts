/** Checks the package with common linters for packages. Neither uses the network. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { deep } from '../deep.ts';
import { repositoryFile } from '../process.ts';
import { pack } from './packed.ts';

const tarball = pack();

function run(tool: string, ...args: readonly string[]): void {
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    [repositoryFile(`node_modules/${tool}`), ...args],
    { encoding: 'utf8', cwd: repositoryFile('') },
  );
  assert.equal(status, 0, stdout + stderr);
}

test('publint finds nothing', deep, () => {
  run('publint/src/cli.js', 'run', tarball.path, '--strict');
});

test('Are the types wrong? finds nothing for users of ES modules', deep, () => {
  const profile = ['--profile', 'esm-only', '--no-emoji', '--no-color'];
  run('@arethetypeswrong/cli/dist/index.js', tarball.path, ...profile);
});
