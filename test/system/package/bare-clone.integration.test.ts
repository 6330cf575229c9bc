/** A clone that has never run npm. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { appendFileSync, cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { repositoryFile } from '../../support/process.ts';
import { temporaryDirectory } from './packed.ts';

const clone = temporaryDirectory();
for (const name of ['bin', 'src', 'examples', 'docs', 'package.json'])
  cpSync(repositoryFile(name), join(clone, name), { recursive: true });

function raftwright(...args: readonly string[]): string {
  const { stdout, stderr } = spawnSync('bin/raftwright', args, { cwd: clone, encoding: 'utf8' });
  return stdout + stderr;
}

function testNode(): string {
  for (let seconds = 1; ; seconds *= 2) {
    const flags = ['--node-count', '1', '--rate', '200', '--time-limit', `${seconds}`];
    const output = raftwright('test', '--bin', 'bin/lin-kv', ...flags);
    if (!output.includes('\nUNKNOWN') || seconds > 30) return output;
  }
}

const notBuilt = /scripts are missing or out of date/g;

test('a clone starts its node with an empty compile cache', () => {
  const body = { type: 'init', msg_id: 1, node_id: 'n0', node_ids: ['n0'] };
  const input = `${JSON.stringify({ src: 'c0', dest: 'n0', body })}\n`;
  const { stdout } = spawnSync('bin/lin-kv', { cwd: clone, input, encoding: 'utf8' });
  assert.equal(JSON.parse(stdout).body.type, 'init_ok');
});

test('a clone tests its node without a build, and says once that the pages need one', () => {
  const output = testNode();
  assert.match(output, /\nVALID: the history is linearizable/);
  assert.equal(output.match(notBuilt)?.length, 1);
});

test('a clone uses the scripts of the pages only while their source is unchanged', () => {
  cpSync(repositoryFile('dist/browser'), join(clone, 'dist/browser'), { recursive: true });
  assert.doesNotMatch(raftwright('report', 'store/latest'), notBuilt);
  appendFileSync(join(clone, 'src/observe/pages/format.ts'), '// edited\n');
  assert.match(raftwright('report', 'store/latest'), notBuilt);
});

test('a clone runs an edit of the core at once, even if its types are wrong', () => {
  const simulate = (): string => raftwright('simulate', '--seed', '1', '--no-shrink');
  assert.match(simulate(), /\nVALID/);
  const file = join(clone, 'src/raft/elections.ts');
  const edit = '$&\n  const edited: number = "text";\n  throw new Error(edited);';
  writeFileSync(file, readFileSync(file, 'utf8').replace(/^function startElection.*/m, edit));
  assert.match(simulate(), /INVALID.*text.*\n +at startElection .*src\/raft\/elections\.ts:\d+/);
});
