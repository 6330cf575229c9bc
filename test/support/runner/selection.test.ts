/** Which files `make test`, `make integration` and `make deep` run, also with `ONLY`. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { partOf } from './parts.ts';
import { batchesOf, select, type Tier } from './selection.ts';

const files = [
  { path: 'raft/log.test.ts', text: '' },
  { path: 'raft/reads.test.ts', text: `integrationTest('slow', () => {});` },
  { path: 'raft-node.test.ts', text: '' },
  { path: 'store/churn.deep.test.ts', text: '' },
  { path: 'store/tls.integration.test.ts', text: '' },
];

function selected(tier: Tier, ...only: string[]): string {
  const selection = select(tier, only, files);
  if (selection.kind === 'refused') return selection.reason;
  return selection.paths.map((path) => path.split('.')[0]).join(' ');
}

test('each test tier selects its own files, and the deep tier selects all', () => {
  assert.equal(selected('test'), 'raft/log raft/reads raft-node');
  assert.equal(selected('integration'), 'raft/reads store/tls');
  assert.equal(selected('deep'), 'raft/log raft/reads raft-node store/churn store/tls');
});

test('the make variable ONLY selects a test folder or file, given in any of the usual path forms', () => {
  for (const name of ['raft', 'raft/', 'test/raft', './test/raft/', 'src/raft']) {
    assert.equal(selected('test', name), 'raft/log raft/reads', name);
  }
  for (const name of ['raft/log', 'test/raft/log.test.ts']) {
    assert.equal(selected('test', name), 'raft/log', name);
  }
  assert.equal(selected('integration', 'store/tls'), 'store/tls');
  assert.equal(selected('test', 'raft/log', 'raft-node'), 'raft/log raft-node');
});

test('an ONLY value that selects no test is rejected, with a hint at the right command', () => {
  assert.match(selected('test', 'raft', 'rafts'), /no folder or file of tests named rafts/);
  assert.match(selected('test', 'store/tls'), /Run `make integration ONLY=store\/tls`/);
  assert.match(selected('integration', 'store/churn'), /Run `make deep ONLY=store\/churn`/);
  assert.match(selected('integration', 'raft/log'), /Run `make test ONLY=raft\/log`/);
});

test('a test file belongs to the first part of make deep whose pattern matches it, or else to the last part', () => {
  const paths = ['lab/teach/course/a.test.ts', 'rigs/store-test/a.test.ts', 'new/a.test.ts'];
  assert.deepEqual(paths.map(partOf), ['course', 'lab', 'core']);
});

test('a file with the tag @alone runs in a batch of its own, after the others', () => {
  const heavy = {
    path: 'a.test.ts',
    text: '/**\n * Load.\n *\n * @alone because it needs all CPUs\n */',
  };
  const light = ['b', 'c'].map((name) => ({ path: `${name}.test.ts`, text: '' }));
  assert.deepEqual(batchesOf([heavy, ...light]), [light, [heavy]]);
  assert.deepEqual(batchesOf([heavy]), [[heavy]]);
});
