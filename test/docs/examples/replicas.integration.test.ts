/** Tests that the periodic billing job of examples/replicas survives a killed and a paused replica. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hangMs, repositoryFile, run } from '../../support/process.ts';
import { documentedRunsIn } from './documented-runs.ts';

/** Delays replica b, so that the other two can form the cluster and start billing without it. */
const lateStart = `if (process.argv[2] === 'b') await new Promise((go) => setTimeout(go, 3000));`;

test('the replicas example bills each period exactly once, even if a replica starts late', {
  timeout: hangMs,
}, async () => {
  const [documented] = documentedRunsIn('examples/replicas/README.md');
  assert.ok(documented !== undefined);
  const program = repositoryFile(documented.command[1] ?? '');
  const { status, stdout, stderr } = await run(process.execPath, [program], {
    NODE_OPTIONS: `--import="data:text/javascript,${lateStart}"`,
  });
  assert.match(stdout, documented.output, stderr);
  assert.deepEqual([status, stderr], [0, '']);
});
