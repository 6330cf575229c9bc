/** When a leader holds commit hints back. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../src/lab/testbed/virtual-clock.ts';
import { asNodeId, type MessageKind, type NodeId } from '../../src/raft/index.ts';
import { holdingHints } from '../../src/server/commit-hints.ts';

function setUp(isBusy: boolean) {
  const clock = new VirtualClock();
  const sent: string[] = [];
  const hold = holdingHints<{ kind: MessageKind; to: NodeId; name: string }>(
    ({ name }) => sent.push(name),
    clock,
    () => isBusy,
  );
  return {
    send: (kind: MessageKind, to: string, name: string) => hold({ kind, to: asNodeId(to), name }),
    async sentAfter(ms: number): Promise<string[]> {
      await clock.advance(ms);
      return sent.splice(0);
    },
  };
}

test('a leader that is not busy holds nothing', async () => {
  const { send, sentAfter } = setUp(false);
  send('commitHint', 'a', 'hint');
  assert.deepEqual(await sentAfter(0), ['hint']);
});

test('only an append to the same follower replaces a hint', async () => {
  const { send, sentAfter } = setUp(true);
  for (const to of ['a', 'b']) send('commitHint', to, `hint ${to}`);
  send('appendRequest', 'a', 'append a');
  send('readIndexResponse', 'b', 'index b');
  assert.deepEqual(await sentAfter(0), ['append a', 'index b']);
  assert.deepEqual(await sentAfter(1000), ['hint b']);
});

test('the newest hint leaves 20 ms after the first, each time', async () => {
  const { send, sentAfter } = setUp(true);
  for (let round = 0; round < 2; round++) {
    send('commitHint', 'a', 'old');
    assert.deepEqual(await sentAfter(19), []);
    send('commitHint', 'a', 'new');
    assert.deepEqual(await sentAfter(1), ['new']);
  }
});
