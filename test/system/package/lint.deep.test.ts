/** Checks the package with common linters for packages. Neither uses the network. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { repositoryFile } from '../../support/process.ts';
import { deepTest } from '../../support/tiers.ts';
import { pack } from './packed.ts';

const tarball = pack();

function run(tool: string, ...args: readonly string[]): void {
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    [repositoryFile(`test/docs/api-reference/node_modules/${tool}`), ...args],
    { encoding: 'utf8', cwd: repositoryFile('') },
  );
  assert.equal(status, 0, stdout + stderr);
}

deepTest('publint reports no problems in the package', () => {
  run('publint/src/cli.js', 'run', tarball.path, '--strict');
});

deepTest('arethetypeswrong reports no problems for ES module consumers', () => {
  const profile = ['--profile', 'esm-only', '--no-emoji', '--no-color'];
  run('@arethetypeswrong/cli/dist/index.js', tarball.path, ...profile);
});
