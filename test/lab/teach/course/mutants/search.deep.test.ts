/** The grader catches each mutant of the solutions that is not listed as harmless, and no other. */

import assert from 'node:assert/strict';
import { availableParallelism } from 'node:os';
import { repositoryFile, run } from '../../../../support/process.ts';
import { deepTest } from '../../../../support/tiers.ts';

for (const file of ['raft.ts', 'raft.py']) {
  deepTest(`only the mutants of ${file} listed as harmless pass the grader`, async (t) => {
    const { status, stdout, stderr } = await run(process.execPath, [
      repositoryFile('test/lab/teach/course/mutants/run.ts'),
      ...['--solution', file, '--jobs', `${Math.min(availableParallelism(), 8)}`],
    ]);
    assert.equal(status, 0, stdout + stderr);
    t.diagnostic(stdout);
  });
}
