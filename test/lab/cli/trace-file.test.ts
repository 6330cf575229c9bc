import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { test } from 'node:test';
import { UsageError } from '../../../src/cli/exit-status.ts';
import { withTraceWriter } from '../../../src/lab/cli/simulate-command.ts';

test('writing a trace to a full disk fails with an error that names the file', {
  skip: !existsSync('/dev/full') && "requires Linux's /dev/full",
}, async () => {
  const header = {
    format: 'raftwright-trace',
    version: 1,
    source: 'simulation',
    level: 'full',
    nodes: ['n1'],
    startedAtMs: null,
    about: {},
  } as const;
  await assert.rejects(
    withTraceWriter('/dev/full', header, () => null),
    (error: unknown) => error instanceof UsageError && error.message.includes('/dev/full'),
  );
});
