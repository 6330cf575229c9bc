/** The grader accepts more than one design: course/raft.py, which was written from the pages alone. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../package/packed.ts';
import { hangMs, repositoryFile, run } from '../../process.ts';
import { deepTest } from '../../tiers.ts';

const missing = spawnSync('python3', ['--version']).error && { skip: 'python3 is missing' };

/** What `course check` prints for the solution. It must pass. */
async function check(...flags: string[]): Promise<string> {
  const { status, stdout, stderr } = await run(repositoryFile('bin/raftwright'), [
    ...['course', 'check', repositoryFile('course/raft.py'), ...flags],
    ...['--hang-timeout', `${hangMs / 1000}`],
    ...['--diagram', join(temporaryDirectory(), 'diagram.html')],
  ]);
  assert.equal(status, 0, stdout + stderr);
  return stdout;
}

test('the solution in Python passes stages 0 to 11', missing ?? {}, async () => {
  assert.match(await check('--up-to', '11'), /^Stage 11 .* passed/m);
});

deepTest('the solution in Python passes all stages and the extras', missing ?? {}, async () => {
  assert.match(await check('--extras'), /^\w+ 14 .* passed/m);
});
