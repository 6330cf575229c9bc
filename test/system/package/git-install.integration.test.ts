/** A project that installs the package from a git repository, where nothing is built. */

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { repositoryFile } from '../../support/process.ts';
import { deepTest } from '../../support/tiers.ts';
import { npm, pack, runInstalledHarness, temporaryDirectory } from './packed.ts';

function git(directory: string, ...args: readonly string[]): string {
  const identity = ['-c', 'user.name=test', '-c', 'user.email=test@localhost'];
  return execFileSync('git', [...identity, ...args], { cwd: directory, encoding: 'utf8' });
}

/** A repository whose only commit is this work tree, without what git ignores. */
function committedWorkTree(directory: string): string {
  const root = repositoryFile('');
  const files = git(root, 'ls-files', '-z', '--cached', '--others', '--exclude-standard');
  const deleted = new Set(git(root, 'ls-files', '-z', '--deleted').split('\0'));
  for (const file of new Set(files.split('\0'))) {
    if (file !== '' && !deleted.has(file)) cpSync(join(root, file), join(directory, file));
  }
  git(directory, 'init', '--quiet');
  git(directory, 'add', '--all');
  git(directory, 'commit', '--quiet', '--message', 'the work tree');
  return directory;
}

test("the README's install command works in a fresh clone, and the installed node passes a test run", () => {
  const project = temporaryDirectory();
  const repository = committedWorkTree(join(project, 'my clone'));
  const readme = readFileSync(repositoryFile('README.md'), 'utf8');
  const [, command = ''] = /`(npm install .*?)`/.exec(readme) ?? [];
  execFileSync('sh', ['-c', `${command} --offline --no-audit`], { cwd: repository });
  const consumer = join(project, 'my-app');

  assert.match(runInstalledHarness(consumer), /\nVALID: the history is linearizable/);
});

deepTest(
  'npm ci and npm pack build the package once, with all its files and without the tests',
  () => {
    const repository = committedWorkTree(temporaryDirectory());
    npm(repository, ['ci']);
    const builtMs = (): number => statSync(join(repository, 'dist/programs/raftwright.js')).mtimeMs;
    const firstMs = builtMs();
    npm(repository, ['pack']);
    assert.equal(builtMs(), firstMs);
    assert.equal(existsSync(join(repository, 'dist/test')), false);
    const built = pack().files.filter(({ path }) => path.startsWith('dist/'));
    assert.deepEqual(
      built.filter(({ path }) => !existsSync(join(repository, path))),
      [],
    );
  },
);
