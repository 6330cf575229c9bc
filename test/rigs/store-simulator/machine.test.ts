/** Tests which log lines of a simulated member fail the run. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { WanCluster } from '../../store/server/wan-cluster.ts';
import type { Machine } from './machine.ts';

const rule = 'a healthy member logs no failure';

async function startMember() {
  const { world, machines } = await WanCluster.bootstrap({ size: 1, linkOf: () => ({}) });
  const [machine] = machines as [Machine];
  const logProblem = (key: string, what = 'any wording'): void =>
    machine.process?.incarnations?.running.problems.note(key, { what, cause: '', remedy: '' });
  return { world, machine, logProblem };
}

test('a failed read excuses the failures of a simulated member only briefly', async () => {
  const { world, machine, logProblem } = await startMember();
  const endFault = machine.volume.failReads(1);
  assert.throws(() => machine.volume.read(null), /EIO/);
  endFault();
  logProblem('task:EIO');
  assert.equal(world.violation?.rule, undefined);

  await world.until(() => false, 6000);
  logProblem('task:error');
  assert.equal(world.violation?.rule, rule);
});

test('the simulator recognizes a logged failure by its problem key, whatever its wording', async () => {
  for (const [key, what, expected] of [
    ['task:error', 'a background task threw', rule],
    ['new-kind', 'any wording', rule],
    ['overload', 'a request has failed', undefined],
    ['damage', 'any wording', 'no intact member reports corruption'],
  ] as const) {
    const { world, logProblem } = await startMember();
    logProblem(key, what);
    assert.equal(world.violation?.rule, expected, key);
  }
});
