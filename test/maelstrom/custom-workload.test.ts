/** A user's own machine, with the kit's defaults for JSON. */

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import jobQueue from '../../examples/job-queue.ts';
import { type AnyCustomWorkload, withJsonDefaults } from '../../src/maelstrom/custom-workload.ts';
import { importWorkload } from '../../src/maelstrom/workload-module.ts';
import { VirtualCluster } from './virtual-cluster.ts';

const queue = jobQueue as AnyCustomWorkload;

const start = (workload: AnyCustomWorkload, args: readonly string[] = []) =>
  VirtualCluster.start(3, undefined, 5, () => ({ args }), withJsonDefaults(workload));

test('a machine without a kit is replicated, also to a node that needs a snapshot', async () => {
  const cluster = await start(queue, ['--snapshot-entries', '3']);
  const [behind = '', other = ''] = cluster.followers;
  cluster.isolate(behind);
  for (const task of 'abcdefgh') await cluster.askAndWait(other, { type: 'add', task });
  cluster.heal();
  await cluster.clock.advance(2000);
  assert.deepEqual(await cluster.askAndWait(behind, { type: 'size' }), {
    type: 'size_ok',
    size: 8,
  });
  const { job } = await cluster.askAndWait(behind, { type: 'lease' });
  assert.deepEqual(job, { task: 'a', token: 1 });
});

test('a machine without a kit shares no object with the log or with a result', () => {
  class Keeper {
    kept = { count: 0 };
    apply(command: { count: number }): unknown {
      this.kept = command;
      this.kept.count++;
      return this.kept;
    }
  }
  const keeper = new Keeper();
  const { machine } = withJsonDefaults({ ...queue, machine: () => keeper as never });
  const command = { count: 1 };
  const result = machine.create().apply(command);
  keeper.kept.count = 9;
  assert.deepEqual([command, result], [{ count: 1 }, { value: { count: 2 } }]);
});

test('a query that throws fails alone, with its message', async () => {
  const create = jobQueue.machine as () => object;
  const query = (): never => assert.fail('no such index');
  const cluster = await start({
    ...queue,
    machine: () => Object.assign(create(), { query }) as never,
  });
  const { code, text } = await cluster.askAndWait('n0', { type: 'size' });
  assert.equal(code, 13);
  assert.match(text, /no such index/);
  assert.equal((await cluster.askAndWait('n0', { type: 'add', task: 'a' })).type, 'add_ok');
});

test('a module that is not a workload is rejected with the cause', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-module-'));
  t.after(() => rmSync(directory, { recursive: true }));
  await assert.rejects(importWorkload(join(directory, 'absent.ts')), /does not exist/);
  const cases = [
    ['throw new Error("boom")', /cannot load .*boom/],
    ['export const name = "q"', /is not a workload: name must be/],
    ['export default { name: "q", machine() {}, requests: { a: {} } }', /requests\.a\.toOperation/],
  ] as const;
  for (const [at, [source, message]] of cases.entries()) {
    writeFileSync(join(directory, `${at}.mjs`), source);
    await assert.rejects(importWorkload(join(directory, `${at}.mjs`)), message);
  }
});
