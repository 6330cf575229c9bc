import assert from 'node:assert/strict';
import { closeSync, mkdirSync, mkdtempSync, openSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { readSamples } from '../../../src/lab/show/runs/read-samples.ts';
import { resultsByLsof, resultsByProc } from '../../../src/maelstrom/quirks/results-directory.ts';
import { Child, repositoryFile } from '../../support/process.ts';

test('the results directory of the running Maelstrom test is found through both lsof and /proc', (t) => {
  const store = realpathSync(mkdtempSync(join(tmpdir(), 'raftwright störe-')));
  t.after(() => rmSync(store, { recursive: true }));
  assert.equal(resultsByLsof(process.pid), null);
  for (const name of ['20261231T130059.889Z', '20261231T125334.259Z']) {
    mkdirSync(join(store, name, 'node-logs'), { recursive: true });
    const log = openSync(join(store, name, 'node-logs', 'n0.log'), 'w');
    t.after(() => closeSync(log));
  }
  const newest = join(store, '20261231T130059.889Z');
  assert.equal(resultsByLsof(process.pid), newest);
  if (process.platform === 'linux') assert.equal(resultsByProc(process.pid), newest);
});

test('under Maelstrom, a node writes metric samples beside the logs by default, even if killed', async (t) => {
  const results = mkdtempSync(join(tmpdir(), 'raftwright-results-'));
  t.after(() => rmSync(results, { recursive: true }));
  mkdirSync(join(results, 'node-logs'));
  const program = [process.execPath, repositoryFile('test/maelstrom/fake-jvm.ts')];
  const log = join(results, 'node-logs/n0.log');
  const jvm = new Child('sh', ['-c', 'exec "$@" 9>"$0"', log, ...program]);
  t.after(() => jvm.process.stdin.end());
  const send = (body: object): void =>
    jvm.write(`${JSON.stringify({ src: 'c0', dest: 'n0', body })}\n`);
  jvm.write(`${JSON.stringify([repositoryFile('bin/lin-kv')])}\n`);
  send({ type: 'init', msg_id: 1, node_id: 'n0', node_ids: ['n0'] });
  await jvm.until(({ stderr }) => /samples in/.test(stderr) && /leader in term/.test(stderr));
  jvm.write('kill\n');
  await jvm.until(({ stdout }) => stdout.includes('ended'));
  const samples = readSamples(results, ['n0'], 0).byNode.get('n0');
  assert.equal(samples?.at(-1)?.role, 'leader');
});
