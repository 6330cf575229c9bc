import assert from 'node:assert/strict';
import { test } from 'node:test';
import { UsageError } from '../../../src/cli/exit-status.ts';
import { ensureResultsDirectory } from '../../../src/lab/cli/results-directory.ts';

test('an unusable --store directory is rejected before the run, with an error that names the flag', () => {
  assert.throws(
    () => ensureResultsDirectory(process.execPath),
    (error: unknown) =>
      error instanceof UsageError && error.message.includes('the --store directory'),
  );
});
