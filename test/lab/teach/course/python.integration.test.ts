/** Tests that the grader accepts course/raft.py, an independent solution written using only the course pages. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { hangMs, repositoryFile, run } from '../../../support/process.ts';
import { deepTest } from '../../../support/tiers.ts';
import { temporaryDirectory } from '../../../system/package/packed.ts';

const skipWithoutPython = spawnSync('python3', ['--version']).error && {
  skip: 'python3 is missing',
};

const solution = repositoryFile('course/raft.py');

/** Runs `course check` on a program, asserts that it exits with status `expected`, and returns its output. */
async function check(program: string, expected: number, ...flags: string[]): Promise<string> {
  const { status, stdout, stderr } = await run(repositoryFile('bin/raftwright'), [
    ...['course', 'check', program, ...flags],
    ...['--hang-timeout', `${hangMs / 1000}`],
    ...['--diagram', join(temporaryDirectory(), 'diagram.html')],
  ]);
  assert.equal(status, expected, stdout + stderr);
  return stdout;
}

test('the solution in Python passes stages 0 to 11', skipWithoutPython ?? {}, async () => {
  assert.match(await check(solution, 0, '--up-to', '11'), /^Stage 11 .* passed/m);
});

deepTest(
  'the solution in Python passes all stages, including optional ones',
  skipWithoutPython ?? {},
  async () => {
    assert.match(await check(solution, 0, '--extras'), /^\w+ 14 .* passed/m);
  },
);

deepTest(
  'course check reports the pre-vote rule when a pre-vote bug fails the cluster stage',
  skipWithoutPython ?? {},
  async () => {
    const directory = temporaryDirectory();
    const program = join(directory, 'raft.py');
    copyFileSync(repositoryFile('course/skeletons/python/wire.py'), join(directory, 'wire.py'));
    writeFileSync(program, readFileSync(solution, 'utf8').replace('not has_leader', 'False'));
    const text = await check(program, 1, '--extras');
    assert.match(text, /^Stage 12 .* FAILED/m);
    assert.match(text, /\(grant-pre-vote\)/);
  },
);
