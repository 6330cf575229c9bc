/** `make` and the programs reject an unsupported Node.js with one line. */

import assert from 'node:assert/strict';
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { repositoryFile, run } from '../../support/process.ts';
import { temporaryDirectory } from './packed.ts';

/** Returns environment variables that make Node.js report `version`, and hide an API that old versions lack. */
function fakeNodeVersion(version: string): Record<string, string> {
  const preload = join(temporaryDirectory(), 'preload.cjs');
  writeFileSync(
    preload,
    `delete process.getBuiltinModule;
    Object.defineProperty(process, 'version', { value: 'v${version}' });
    Object.defineProperty(process.versions, 'node', { value: '${version}' });`,
  );
  return { NODE_OPTIONS: `--require ${JSON.stringify(preload)}` };
}

const message = 'raftwright needs Node.js 26.10 or newer, but found';

for (const program of [
  'bin/lin-kv',
  'bin/raft-node',
  'bin/raftwright',
  'bin/short-raft',
  'maelstrom/run',
]) {
  test(`on an unsupported Node.js, ${program} prints the required and the actual version`, async () => {
    const args = [repositoryFile(program), '--help'];
    assert.deepEqual(await run(process.execPath, args, fakeNodeVersion('18.19.1')), {
      status: 254,
      signal: null,
      stdout: '',
      stderr: `${message} v18.19.1 at ${process.execPath}\n`,
    });
  });
}

test('the version check accepts Node.js 26.10 and newer', async () => {
  const accepted = [];
  for (const version of ['8.17.0', '24.11.0', '25.19.0', '26.9.0', '26.10.0', '27.1.0']) {
    const args = [repositoryFile('bin/check-node.js')];
    if ((await run(process.execPath, args, fakeNodeVersion(version))).status === 0)
      accepted.push(version);
  }
  assert.deepEqual(accepted, ['26.10.0', '27.1.0']);
});

test('make stops before it installs anything if Node.js is too old or missing', async () => {
  const clone = temporaryDirectory();
  for (const folder of ['src', 'test', 'course', 'examples']) mkdirSync(join(clone, folder));
  for (const file of [
    'Makefile',
    'bin',
    'scripts',
    'package.json',
    'package-lock.json',
    'tsconfig.json',
  ]) {
    cpSync(repositoryFile(file), join(clone, file), { recursive: true });
  }
  const env = { ...fakeNodeVersion('18.19.1'), MAKEFLAGS: '' };
  for (const [found, ...variables] of [['v18.19.1'], ['no node', 'PATH=/absent']]) {
    const args = ['--no-print-directory', '-C', clone, 'run', ...variables];
    const { status, stdout, stderr } = await run('make', args, env);
    assert.deepEqual([status, stdout], [2, '']);
    assert.ok(stderr.includes(`${message} ${found}`), stderr);
  }
});
