/** Tests the Maelstrom preset definitions, and their selection on the command line. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { UsageError } from '../../../../src/cli/exit-status.ts';
import {
  estimateSeconds,
  flagValue,
  groups,
  presets,
} from '../../../../src/lab/cli/maelstrom-presets/presets.ts';
import { parseSelection } from '../../../../src/lab/cli/maelstrom-presets/selection.ts';
import { parseTestFlags } from '../../../../src/lab/cli/test-command.ts';
import { repositoryFile } from '../../../support/process.ts';

const names = presets.map(({ name }) => name);

test('preset and group names are unique, and groups contain only existing presets', () => {
  const all = [...names, ...groups.map(({ name }) => name)];
  assert.equal(new Set(all).size, all.length);
  for (const group of groups) for (const name of group.presets) assert.ok(names.includes(name));
});

test('every Maelstrom workload has a preset with the same name', () => {
  const workloads = ['echo', 'unique-ids', 'g-set', 'broadcast', 'g-counter', 'pn-counter'];
  workloads.push('kafka', 'txn-list-append', 'txn-rw-register', 'lin-kv');
  for (const workload of workloads) {
    assert.equal(presets.find(({ name }) => name === workload)?.workload, workload);
  }
});

test('presets that require total availability during faults are marked as impossible for Raft', () => {
  for (const { name, flags, needsTotalAvailability = false } of presets) {
    assert.equal(
      needsTotalAvailability,
      flags.includes('--availability') && flags.includes('--nemesis'),
      name,
    );
  }
});

test('presets other than the Gossip Glomers exercises require exactly the guarantees that consensus provides', () => {
  for (const { name, workload, flags } of presets) {
    if (name.startsWith('glomers-')) continue;
    assert.equal(flagValue(flags, '--availability'), null, name);
    const models = workload.startsWith('txn-') ? 'strict-serializable' : null;
    assert.equal(flagValue(flags, '--consistency-models'), models, name);
  }
});

test('the test harness accepts the flags of every preset', () => {
  for (const { name, workload, flags } of presets) {
    const args = ['-w', workload, '--bin', repositoryFile('bin/lin-kv'), ...flags];
    assert.doesNotThrow(() => parseTestFlags(args, () => {}), name);
  }
});

test('the default preset group fits in ten minutes', () => {
  const group = groups.find(({ name }) => name === 'default');
  const seconds = presets
    .filter(({ name }) => group?.presets.includes(name))
    .reduce((sum, preset) => sum + estimateSeconds(preset), 0);
  assert.ok(seconds <= 600, `${seconds} s`);
});

test('flagValue returns the last occurrence of a flag', () => {
  assert.equal(flagValue(['--rate', '5', '--rate=7'], '--rate'), '7');
  assert.equal(flagValue(['--rate=7', '--rate', '5'], '--rate'), '5');
  assert.equal(flagValue(['--rate-limit', '5'], '--rate'), null);
});

test('presets run in the order in which they are named, each once', () => {
  const selection = parseSelection(['latency', 'restarts', 'kill5', 'latency']);
  assert.ok(typeof selection !== 'string');
  assert.deepEqual(
    selection.chosen.map(({ preset, isNamed }) => [preset.name, isNamed]),
    [
      ['latency', true],
      ['kill5', true],
      ['pause5', false],
      ['chaos5', false],
    ],
  );
});

test('maelstrom/run passes everything after the second -- to the node, including any further --', () => {
  const selection = parseSelection(['hard', '--', '--rate', '5', '--', '--seed', '1', '--', 'x']);
  assert.ok(typeof selection !== 'string');
  assert.deepEqual(selection.extraFlags, ['--rate', '5']);
  assert.deepEqual(selection.nodeArguments, ['--seed', '1', '--', 'x']);
});

test('maelstrom/run --list prints every preset with its flags, and every group with its duration', () => {
  const list = parseSelection(['--list']);
  assert.ok(typeof list === 'string');
  for (const { workload, flags } of presets) {
    assert.ok(list.includes(`-w ${workload} ${flags.join(' ')}\n`));
  }
  for (const { name } of groups)
    assert.match(list, new RegExp(`^${name} +about \\d+ minutes`, 'm'));
});

test('maelstrom/run without a preset is a usage error', () => {
  assert.throws(() => parseSelection([]), UsageError);
});
