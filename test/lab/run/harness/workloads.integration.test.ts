/** End-to-end runs of all workloads: correct nodes pass, and each seeded bug is detected. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { parseTestFlags } from '../../../../src/lab/cli/test-command.ts';
import { readTrace } from '../../../observe/trace/read-trace.ts';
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

/** The workloads that these tests always run. The others run only with `make deep`. */
const usual: readonly string[] = ['g-set'];

const base = ['--node-count', '3', '--time-limit', '1.2', '--rate', '100', '--quiet-time', '0.4'];
/** With this seed one of three nodes is cut off nearly all the time. */
const partitions = ['--nemesis', 'partition', '--nemesis-interval', '0.3', '--seed', '6'];

const correct: [workload: string, program: string, flags: string[], args: string[]][] = [
  ['echo', 'plain', partitions, []],
  ['unique-ids', 'plain', ['--nemesis', 'kill', '--nemesis-interval', '0.3'], []],
  ['g-set', 'gossip-set', partitions, []],
  ['broadcast', 'gossip-set', partitions, ['correct', 'broadcast']],
  ['g-counter', 'gossip-counter', partitions, []],
  ['pn-counter', 'gossip-counter', [...partitions, '--concurrency', '4'], []],
  ['g-set', 'central', ['--consistency-models', 'linearizable'], ['set']],
  ['pn-counter', 'central', ['--consistency-models', 'linearizable'], ['counter']],
  ['g-set', 'central', [], ['set', 'local']],
  ['g-counter', 'central', [], ['counter', 'local']],
];

describe('the raftwright node passes under stronger consistency models than the workloads require', {
  concurrency: 3,
}, () => {
  for (const workload of ['echo', 'unique-ids', 'g-set', 'broadcast', 'g-counter', 'pn-counter']) {
    deepUnless(usual.includes(workload))(`raft-node passes ${workload}`, async () => {
      const supportsLinearizable = !['echo', 'unique-ids'].includes(workload);
      const models = supportsLinearizable ? ['--consistency-models', 'linearizable'] : [];
      const flags = [...base, '--time-limit', '2', ...partitions, '-w', workload, ...models];
      const machine = ['--machine', workload];
      const ended = await runHarnessUntil(repositoryFile('bin/raft-node'), flags, machine);
      assert.equal(ended.status, 0, ended.stdout);
      const report = readFileSync(join(resultsOf(ended), 'report.html'), 'utf8');
      assert.match(report, /<h2>Leaders<\/h2>/);
    });
  }
});

/** Accepts a run once the nodes have converged. The `--quiet-time` needed for that depends on the host's speed. */
const hasConverged: RunPredicate = ({ status, stdout }) =>
  status !== 2 && !/(Lost|Wrong sum): /.test(stdout);

// The tests mostly wait, so they run concurrently.
describe('the harness accepts correct nodes', { concurrency: 3 }, () => {
  for (const [workload, program, flags, args] of correct) {
    const name = `${workload}: ${[program, ...args].join(' ')} passes with ${flags.join(' ')}`;
    deepUnless(program === 'gossip-set' && args.length === 0)(name, async () => {
      const all = [...base, '-w', workload, ...flags];
      const isEventuallyConsistent = program.startsWith('gossip') || args.includes('local');
      const ended = await runHarnessUntil(
        nodeProgram(program),
        all,
        args,
        isEventuallyConsistent ? hasConverged : undefined,
      );
      assert.equal(ended.status, 0, ended.stdout);
      assert.match(ended.stdout, /\nVALID: (?!the history)/);
      const directory = resultsOf(ended);
      const checked = await run(raftwright, ['check', join(directory, 'history.jsonl')]);
      assert.equal(checked.status, 0, checked.stdout + checked.stderr);
      const page = readFileSync(join(directory, 'report.html'), 'utf8');
      const again = await run(raftwright, ['report', directory]);
      assert.equal(again.status, 0, again.stderr);
      assert.equal(
        readFileSync(join(directory, 'report.html'), 'utf8'),
        page,
        'the regenerated report is identical',
      );
    });
  }
});

const brokenNodes: [
  workload: string,
  program: string,
  flags: string[],
  args: string[],
  pattern: RegExp,
][] = [
  ['echo', 'plain', [], ['lies'], /Mismatch: "Please echo/],
  ['echo', 'plain', [], ['extra-key'], /echo_ok must not have "at"/],
  [
    'unique-ids',
    'plain',
    ['--nemesis', 'kill', '--nemesis-interval', '0.3', '--seed', '2', '--time-limit', '5'],
    ['restarts'],
    /Not unique: "n\d-1" was given to process/,
  ],
  ['unique-ids', 'plain', [], ['no-id'], /generate_ok must have "id"/],
  ['g-set', 'gossip-set', partitions, ['drops'], /Lost: element \d+, acknowledged to process/],
  ['g-set', 'gossip-set', [], ['deaf'], /Lost: element \d+, .* no final read has it/],
  [
    'g-set',
    'gossip-set',
    [],
    ['phantom'],
    /Unexpected: element \d+ .* definitely rejected for process/,
  ],
  ['g-set', 'gossip-set', [], ['doubles'], /Duplicated: element \d+ appears 2 times/],
  ['g-set', 'gossip-set', [], ['counts'], /"value" of read_ok must be a list/],
  ['g-set', 'gossip-set', [], ['extra-key'], /add_ok must not have "version"/],
  [
    'g-set',
    'central',
    ['--consistency-models', 'linearizable'],
    ['set', 'local'],
    /Not linearizable: .*element \d+/,
  ],
  ['broadcast', 'gossip-set', partitions, ['drops', 'broadcast'], /Lost: message \d+/],
  [
    'broadcast',
    'gossip-set',
    [],
    ['invents', 'broadcast'],
    /message "what nobody said" .* never added/,
  ],
  ['g-counter', 'gossip-counter', [], ['twice'], /Wrong sum: \d+ in the final read/],
  ['g-counter', 'gossip-counter', [], ['boasts'], /Impossible: \d+ in the read of/],
  ['pn-counter', 'gossip-counter', [], ['forgets'], /Wrong sum: -?\d+ in the final read/],
  ['pn-counter', 'gossip-counter', [], ['text'], /"value" of read_ok must be an integer/],
  [
    'pn-counter',
    'central',
    ['--consistency-models', 'linearizable'],
    ['counter', 'local'],
    /Not linearizable: -?\d+ in the read|read -?\d+ before process/,
  ],
  [
    'echo',
    'plain',
    ['--availability', '0.9'],
    ['misses'],
    /operations succeeded, .*asked for: 90 %/,
  ],
];

describe('the harness detects seeded bugs', { concurrency: 3 }, () => {
  for (const [workload, program, flags, args, pattern] of brokenNodes) {
    const isFirst = brokenNodes.find(([other]) => other === workload)?.[3] === args;
    const name = `${workload}: the harness detects the bug in "${[program, ...args].join(' ')}" ${flags.join(' ')}`;
    deepUnless(isFirst && usual.includes(workload))(name, async () => {
      const all = [...base, '-w', workload, ...flags];
      const ended = await runHarnessUntil(nodeProgram(program), all, args, detected(pattern));
      assert.equal(ended.status, 1, ended.stdout);
      assert.match(ended.stdout, pattern);
      assert.match(ended.stdout, /\nINVALID: see above/);
      const report = readFileSync(join(resultsOf(ended), 'report.html'), 'utf8');
      assert.match(report, /<span class="verdict invalid">invalid/);
    });
  }
});

deepTest(
  'the final phase heals all faults, restarts killed nodes, and reads from every client',
  async () => {
    const ended = await runHarnessUntil(nodeProgram('gossip-set'), [
      ...['-w', 'g-set', '--node-count', '3', '--time-limit', '2', '--rate', '50', '--seed', '5'],
      ...['--nemesis', 'kill,pause,partition', '--nemesis-interval', '0.5', '--quiet-time', '0.5'],
      ...['--concurrency', '4'],
    ]);
    const directory = resultsOf(ended);
    const lines = readFileSync(join(directory, 'history.jsonl'), 'utf8').trimEnd().split('\n');
    const events = lines.map((line) => JSON.parse(line));
    const begin = events.findIndex(({ final }) => final === true);
    const finals = events.filter(({ final, type }) => final === true && type === 'invoke');
    assert.equal(finals.length, 4);
    assert.ok(events.slice(begin).every(({ process }) => process !== 'nemesis'));
    const last = (begins: string, ends: string) =>
      events.findLast(({ f }) => f === begins || f === ends)?.f ?? ends;
    assert.equal(last('start-partition', 'stop-partition'), 'stop-partition');
    assert.equal(last('pause', 'resume'), 'resume');
    assert.equal(last('kill', 'start'), 'start');
    const quietNs = events[begin].time - events[begin - 1].time;
    assert.ok(quietNs > 0.49e9, `${quietNs} ns`);
    const traced = [...readTrace(join(directory, 'trace.jsonl')).events];
    assert.equal(traced.filter((it) => it.kind === 'invoke' && it.final === true).length, 4);
    const { statistics, figures, history } = JSON.parse(
      readFileSync(join(directory, 'results.json'), 'utf8'),
    );
    assert.equal(
      statistics.byFunction.read.invoked + statistics.byFunction.add.invoked,
      statistics.all.invoked,
    );
    assert.equal(figures['final reads answered'], 4);
    // A node that keeps its set only in memory may lose elements when it is killed.
    assert.equal(history, ended.status === 0 ? 'valid' : 'invalid');
  },
);

deepTest('a node that rejects the topology message aborts the run', async () => {
  const flags = ['-w', 'broadcast', '--node-count', '2'];
  const ended = await runHarnessUntil(nodeProgram('gossip-set'), flags, [
    'no-topology',
    'broadcast',
  ]);
  assert.equal(ended.status, 255, ended.stdout);
  assert.match(ended.stdout, /node n[01] sent an invalid reply to topology: expected topology_ok/);
});

deepTest('the run summary names a node that answered none of the final reads', async () => {
  const isNamed: RunPredicate = ({ stdout }) => stdout.includes('No final read was answered by n1');
  const flags = [...base, '-w', 'g-set'];
  const ended = await runHarnessUntil(nodeProgram('gossip-set'), flags, ['silent'], isNamed);
  assert.equal(ended.status, 2, ended.stdout);
  assert.match(ended.stdout, /No final read was answered by n1/);
  const checked = await run(raftwright, ['check', join(resultsOf(ended), 'history.jsonl')]);
  assert.equal(checked.status, 2);
  assert.match(checked.stdout, /No final read was answered by n1/);
  const asLinKv = await run(raftwright, [
    ...['check', '-w', 'lin-kv', join(resultsOf(ended), 'history.jsonl')],
  ]);
  assert.equal(asLinKv.status, 254);
  assert.match(asLinKv.stderr, /f is "add", not one of read, write, cas/);
});

test('flag values that a workload does not support are rejected with the supported ones', () => {
  const plain = nodeProgram('plain');
  const table: [flags: string[], error: RegExp][] = [
    [['-w', 'queue'], /--workload must be one of lin-kv, echo, unique-ids, g-set, broadcast/],
    [['-w', 'echo', '--concurrency', '0'], /--concurrency must be a number from 1 to 100000/],
    [['-w', 'echo', '--consistency-models', 'linearizable'], /echo supports no consistency/],
    [
      ['-w', 'g-set', '--consistency-models', 'serializable'],
      /unsupported model "serializable"; g-set supports linearizable/,
    ],
    [['-w', 'g-set', '--availability', 'some'], /--availability must be total, or a number/],
    [
      ['-w', 'broadcast', '--topology', 'star'],
      /--topology must be one of line, grid, tree, tree2/,
    ],
    [['-w', 'g-set', '--quiet-time=-1'], /--quiet-time must be a number from 0/],
    [['--key-count', '0'], /--key-count must be a number from 1/],
  ];
  for (const [flags, error] of table) {
    const all = ['--bin', plain, ...flags];
    assert.throws(() => parseTestFlags(all, () => {}), error, flags.join(' '));
  }
});

test('the lin-kv summary states what was checked, and explains negative replies', async () => {
  const ended = await runHarnessUntil(repositoryFile('bin/lin-kv'), [...base, '--time-limit', '2']);
  assert.equal(ended.status, 0, ended.stdout);
  assert.match(
    ended.stdout,
    /\d+ ok, \d+ negative replies, \d+ fail, \d+ info\n.* % served, including/,
  );
  assert.match(ended.stdout, /VALID: the history is linearizable\./);
});
