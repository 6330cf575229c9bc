/** Tests the order of the phases that run at the end of an event loop iteration. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import {
  deferLogWrite,
  deferSend,
  effectsPhase,
  groupingPhase,
  writePhase,
} from '../../src/common/end-of-turn.ts';

function setUp() {
  const done: string[] = [];
  const record = (name: string) => (): void => void done.push(name);
  const turn = async (): Promise<string[]> => {
    await setImmediate();
    return done.splice(0);
  };
  return { done, note: record, turn };
}

test('end of turn: work added to a later phase runs in the same event loop turn', async () => {
  const { done, note: record, turn } = setUp();
  writePhase.add(record('ready answer'));
  groupingPhase.add(() => {
    done.push('group');
    effectsPhase.add(() => {
      done.push('work');
      writePhase.add(record('message'));
      void Promise.resolve().then(() => writePhase.add(record('answer')));
    });
  });
  assert.deepEqual(done, []);
  assert.deepEqual(await turn(), ['group', 'ready answer', 'work', 'message', 'answer']);
});

test('end of turn: work added to the running phase waits for the next event loop turn', async () => {
  for (const phase of [groupingPhase, effectsPhase, writePhase]) {
    const { done, turn } = setUp();
    let remaining = 5;
    const again = (): void => {
      done.push('again');
      if (--remaining > 0) phase.add(again);
    };
    phase.add(again);
    let calls = (await turn()).length;
    assert.ok(calls <= 2, `${calls} calls`);
    for (let turns = 0; turns < 10; turns++) calls += (await turn()).length;
    assert.equal(calls, 5);
  }
});

test('socket writes precede the log write of their turn, even within a microtask', async () => {
  const calls: string[] = [];
  await Promise.resolve();
  deferSend(() => calls.push('send'));
  deferLogWrite(() => calls.push('log'));
  await setImmediate();
  assert.deepEqual(calls, ['send', 'log']);
});

test('writes wait for the write phase if other work is scheduled', async () => {
  const calls: string[] = [];
  groupingPhase.add(() => calls.push('grouping'));
  deferSend(() => calls.push('send'));
  deferLogWrite(() => calls.push('log'));
  await setImmediate();
  assert.deepEqual(calls, ['grouping', 'send', 'log']);
});
