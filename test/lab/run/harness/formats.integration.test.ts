/** What the harness says about Raft programs in other wire formats, with real processes. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { nodeProgram, resultsOf, runHarnessUntil } from './run-harness.ts';

const flags = '--node-count 3 --time-limit 2 --rate 50'.split(' ');

test('a Raft in the tutorial’s format is drawn and checked, and a valid run points to the grader', async () => {
  const ended = await runHarnessUntil(nodeProgram('translated-raft'), flags);
  assert.match(
    ended.stdout,
    /^Raft’s invariants: held in all checked messages: election-safety, /m,
  );
  assert.match(ended.stdout, /^A valid run proves little.* grader .*course\/README\.md\nVALID/m);
  assert.match(readFileSync(join(resultsOf(ended), 'report.html'), 'utf8'), /"role":"leader"/);
});

test('a Raft in an unknown format gets one line with its message types', async () => {
  const { stdout } = await runHarnessUntil(nodeProgram('translated-raft'), flags, ['opaque']);
  assert.match(stdout, /^Roles, .* message types \(frame\) .*docs\/testing\/message-formats\.md$/m);
  assert.doesNotMatch(stdout, /invariants: held|WARNING/);
});
