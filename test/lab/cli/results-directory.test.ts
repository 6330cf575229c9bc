import assert from 'node:assert/strict';
import { test } from 'node:test';
import { UsageError } from '../../../src/cli/exit-status.ts';
import { demandResultsDirectory } from '../../../src/lab/cli/results-directory.ts';

test('an unusable --store directory is rejected before the run, with an error that names the flag', () => {
  assert.throws(
    () => demandResultsDirectory(process.execPath),
    (error: unknown) => error instanceof UsageError && error.message.startsWith('--store'),
  );
});
