/** The transaction and kafka workloads: correct nodes pass, and each seeded bug is detected. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { repositoryFile, run } from '../../../support/process.ts';
import { deepTest, deepUnless } from '../../../support/tiers.ts';
import {
  detected,
  nodeProgram,
  type RunPredicate,
  raftwright,
  resultsOf,
  runHarnessUntil,
} from './run-harness.ts';

const base = ['--node-count', '3', '--concurrency', '4n', '--quiet-time', '0.5'];

function runWorkload(
  workload: string,
  bin: string,
  flags: readonly string[],
  args: readonly string[],
  isAccepted?: RunPredicate,
) {
  return runHarnessUntil(bin, ['-w', workload, ...base, ...flags], args, isAccepted);
}

const correctRuns: [workload: string, verdictPattern: RegExp][] = [
  ['txn-list-append', /VALID: the history is strict-serializable/],
  ['txn-rw-register', /VALID: nothing in the history contradicts that it is strict-serializable/],
  ['kafka', /VALID: no message was lost/],
];

for (const [workload, verdictPattern] of correctRuns) {
  const name = `correct nodes pass the checker under partitions: ${workload}`;
  deepUnless(workload === 'txn-list-append')(name, async () => {
    const flags = ['--time-limit', '2.5', '--rate', '300', '--seed', '4'];
    const models = workload === 'kafka' ? ['linearizable,contiguous-offsets'] : [];
    const ended = await runWorkload(
      workload,
      repositoryFile('bin/raft-node'),
      [
        ...[...flags, '--nemesis', 'partition', '--nemesis-interval', '1'],
        ...models.flatMap((it) => ['--consistency-models', it]),
      ],
      ['--machine', workload],
    );
    assert.equal(ended.status, 0, ended.stdout);
    assert.match(ended.stdout, verdictPattern);
    const results = JSON.parse(readFileSync(join(resultsOf(ended), 'results.json'), 'utf8'));
    assert.deepEqual(results.figures.anomalies, {});
  });
}

const broken: [what: string, workload: string, mode: string, anomaly: RegExp][] = [
  ['reads bypass the Raft log', 'txn-list-append', 'local-reads', /G-single-realtime/],
  ['half of a transaction is applied', 'txn-list-append', 'half', /G-single/],
  [
    'an append is applied to a stale copy of the list',
    'txn-list-append',
    'stale',
    /G-single|incompatible-order/,
  ],
  ['a transaction is applied twice', 'txn-list-append', 'twice', /duplicate-elements/],
  ['an aborted transaction is applied', 'txn-list-append', 'aborts', /G1a/],
  ['reads bypass the Raft log', 'txn-rw-register', 'local-reads', /realtime/],
  ['half of a transaction is applied', 'txn-rw-register', 'half', /G-single|cyclic-versions/],
  [
    'a write is applied to a stale copy of the state',
    'txn-rw-register',
    'stale',
    /G-single|lost-update/,
  ],
  ['an aborted transaction is applied', 'txn-rw-register', 'aborts', /G1a/],
  ['two messages are assigned the same offset', 'kafka', 'offset-twice', /inconsistent-offsets/],
  ['a message is stored twice', 'kafka', 'doubled', /duplicate/],
  ['acknowledged messages are never returned by a poll', 'kafka', 'lost', /lost-write/],
  ['a poll starts one offset too late', 'kafka', 'late', /poll-skip-external|lost-write/],
  ['a poll returns messages out of order', 'kafka', 'reversed', /poll-nonmonotonic-internal/],
];

// The tests mostly wait, so they run concurrently.
describe('the harness detects seeded bugs in transaction and kafka nodes', {
  concurrency: 3,
}, () => {
  for (const [what, workload, mode, anomaly] of broken) {
    const isUsual = ['txn-list-append half', 'kafka doubled'].includes(`${workload} ${mode}`);
    deepUnless(isUsual)(`${workload}: the checker detects that ${what}`, async () => {
      const latency = mode === 'local-reads' ? ['--latency', '20'] : [];
      const ended = await runWorkload(
        workload,
        nodeProgram(workload === 'kafka' ? 'broken-logs' : 'broken-transactions'),
        ['--time-limit', '2', '--rate', '400', '--seed', '4', ...latency],
        workload === 'kafka' ? [mode] : [workload, mode],
        detected(anomaly),
      );
      assert.equal(ended.status, 1, ended.stdout);
      assert.match(ended.stdout, anomaly);
      const again = await run(raftwright, ['check', join(resultsOf(ended), 'history.jsonl')]);
      assert.equal(again.status, 1, 'the recorded history gets the same verdict');
      assert.match(again.stdout, anomaly);
    });
  }
});

deepTest(
  'kafka: the harness detects a node that loses its last messages when it restores a snapshot',
  async () => {
    const flags = ['--time-limit', '4', '--rate', '300', '--seed', '4'];
    const faults = ['--nemesis', 'partition', '--nemesis-interval', '0.5'];
    const ended = await runWorkload(
      'kafka',
      nodeProgram('broken-logs'),
      [...flags, ...faults],
      ['short-restore'],
      detected(/inconsistent-offsets/),
    );
    assert.equal(ended.status, 1, ended.stdout);
    assert.match(ended.stdout, /inconsistent-offsets/);
  },
);

deepTest(
  'kafka: a committed offset that decreases is an anomaly only if linearizability is required',
  async () => {
    const flags = ['--time-limit', '2', '--rate', '400', '--seed', '4'];
    const lax = await runWorkload('kafka', nodeProgram('broken-logs'), flags, ['commit-back']);
    assert.equal(lax.status, 0, lax.stdout);
    const strict = [...flags, '--consistency-models', 'linearizable'];
    const anomaly = /committed-backwards/;
    const program = nodeProgram('broken-logs');
    const ended = await runWorkload('kafka', program, strict, ['commit-back'], detected(anomaly));
    assert.equal(ended.status, 1, ended.stdout);
    assert.match(ended.stdout, anomaly);
  },
);

deepTest(
  'transactions whose reads bypass the Raft log pass the weaker serializable model',
  async () => {
    const ended = await runWorkload(
      'txn-list-append',
      nodeProgram('broken-transactions'),
      [
        '--time-limit',
        '3',
        '--rate',
        '300',
        '--latency',
        '20',
        '--consistency-models',
        'serializable',
      ],
      ['txn-list-append', 'local-reads'],
    );
    assert.equal(ended.status, 0, ended.stdout);
    assert.match(ended.stdout, /VALID: the history is serializable/);
  },
);

test('an unknown consistency model is rejected with a list of the known ones', async () => {
  const ended = await runWorkload(
    'txn-list-append',
    raftwright,
    ['--consistency-models', 'perfect'],
    [],
  );
  assert.equal(ended.status, 254);
  assert.match(
    ended.stderr,
    /--consistency-models: unsupported model "perfect"; .*strict-serializable/,
  );
});
