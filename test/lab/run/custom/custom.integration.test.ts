/** The test harness with a user's own workload, as real processes. */

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { repositoryFile, run } from '../../../support/process.ts';
import { expressions } from '../../../system/monitoring/dashboard.ts';
import { familyOf, metricNamesOf } from '../../../system/monitoring/families.ts';
import {
  detected,
  exercised,
  type RunPredicate,
  raftwright,
  resultsOf,
  runHarnessUntil,
  store,
} from '../harness/run-harness.ts';

const example = repositoryFile('examples/job-queue.ts');

function runWorkload(file: string, flags: readonly string[], isAccepted: RunPredicate) {
  const load = ['--node-count', '3', '--rate', '100', '--time-limit', '3'];
  const bin = repositoryFile('bin/raft-node');
  return runHarnessUntil(bin, ['-w', file, ...load, ...flags], ['--machine', file], isAccepted);
}

/** Writes a module with the example's workload, whose machine runs `code` before each command. */
function variant(name: string, code: string): string {
  const file = join(store, `${name}.mjs`);
  writeFileSync(
    file,
    `import workload, { JobQueue } from '${pathToFileURL(example)}';
    class Changed extends JobQueue {
      apply(command) { ${code}; return super.apply(command); }
    }
    export default { ...workload, machine: () => new Changed(), model: () => new JobQueue() };`,
  );
  return file;
}

test('a custom workload is checked through a failover, and has a report and all metrics', async () => {
  const held = /invariants: held in all checked messages: election-safety/;
  const ended = await runWorkload(example, ['--isolate-leader'], exercised(held));
  assert.equal(ended.status, 0, ended.stdout);
  assert.match(ended.stdout, /commands compared: [1-9]\d*; queries compared: [1-9]/);
  const results = resultsOf(ended);

  const history = join(results, 'history.jsonl');
  assert.match((await run(raftwright, ['check', '-w', example, history])).stdout, /^Valid/m);
  assert.match((await run(raftwright, ['check', history])).stderr, /name its module/);

  const compared = await run(raftwright, ['report', results, results]);
  assert.match(compared.stdout, /^verdict +valid +valid$/m);
  assert.match(compared.stdout, /^terms with a leader +([2-9]|\d\d+) +\1$/m);

  const file = join(store, 'export.txt');
  assert.equal((await run(raftwright, ['report', results, '--openmetrics', file])).status, 0);
  const exported = readFileSync(file, 'utf8');
  assert.match(exported, /^queue_jobs\{.*\} \d+ /m);
  const missing = expressions()
    .flatMap(metricNamesOf)
    .map((name) => familyOf(name)?.name.replace(/_total$/, '') ?? name)
    .filter((name) => !exported.includes(`# TYPE ${name} `));
  // The run has no --data-dir, and no keys.
  assert.deepEqual(
    [...new Set(missing)].filter((name) => !/_wal_|^kv_keys$/.test(name)),
    [],
  );
});

test('a machine that leases a job twice differs from its model', async () => {
  const file = variant(
    'twice',
    'if (command.lease && this.state.jobs[0]) this.state.jobs[0].token = null',
  );
  const ended = await runWorkload(file, [], detected(/Not linearizable/));
  assert.equal(ended.status, 1, ended.stdout);
});

test('the summary names each node whose machine has thrown, and its log has the stack', async () => {
  const file = variant('throws', 'if (command.lease) throw new Error("no leases today")');
  const halt = /^node (n\d) stopped for good: .*no leases today/m;
  const ended = await runWorkload(file, [], ({ stdout }) => halt.test(stdout));
  const [, node] = halt.exec(ended.stdout) ?? assert.fail(ended.stdout);
  assert.equal(ended.status, 2);
  assert.doesNotMatch(ended.stdout, /raise --rate/);
  const log = readFileSync(join(resultsOf(ended), 'node-logs', `${node}.log`), 'utf8');
  assert.match(log, /\n.* at Changed\.apply .*throws\.mjs:3/);
  assert.match(log, /\n.* at .*\/src\/replica\/\w+\.ts:\d+/);
});
