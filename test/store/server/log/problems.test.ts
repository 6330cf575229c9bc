import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ended, recordProblems } from './recorded-problems.ts';

const problem = (what: string) => ({ what, cause: 'a cause', remedy: 'a remedy' });

test('an ongoing warning is logged when it begins, every ten minutes, and when it clears', async () => {
  const { clock, problems, lines } = recordProblems();
  clock.every(1000, () => problems.set('a', clock.now() < 15 * 60_000 ? problem('bad') : null));
  await clock.advance(60 * 60_000);
  assert.deepEqual(lines, ['warn: bad', 'warn: bad', ended]);
});

test('a change to an ongoing warning is visible immediately, but logged only after a delay', async () => {
  const { clock, problems, lines, textOf } = recordProblems();
  problems.set('a', problem('bad'));
  problems.set('a', problem('worse'));
  assert.match(textOf('a'), /worse/);
  assert.deepEqual(lines, ['warn: bad']);
  await clock.advance(30_000);
  problems.set('a', problem('worse'));
  assert.deepEqual(lines, ['warn: bad', 'warn: worse']);
});

test('warnings raised by one-off events are capped per kind, and expire automatically', async () => {
  const { clock, problems, textOf } = recordProblems();
  for (let at = 0; at < 1000; at++) problems.note(`caller:${at}`, problem('many'));
  problems.note('other', problem('one'));
  assert.equal(problems.open.length, 21);
  assert.match(textOf('other'), /one/);
  await clock.advance(60_000);
  assert.deepEqual(problems.open, []);
});
