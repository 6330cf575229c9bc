/** When a leader holds commit hints and heartbeats back. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../../src/lab/testbed/virtual-clock.ts';
import {
  asNodeId,
  type MessageKind,
  membershipOf,
  type NodeId,
} from '../../../../src/raft/index.ts';
import { HeldMessages } from '../../../../src/store/server/batching/held-messages.ts';

/** @param voters the followers that vote, one letter each */
function setUp(isBusy: boolean, voters = 'ab') {
  const clock = new VirtualClock();
  const sent: string[] = [];
  const held = new HeldMessages<{ kind: MessageKind; from: NodeId; to: NodeId; name: string }>({
    send: ({ name }) => sent.push(name),
    clock,
    isShort: () => isBusy,
    isGathering: () => isBusy,
  });
  const from = asNodeId('leader');
  const membership = membershipOf([from, ...[...voters].map(asNodeId)]);
  held.observer.onLoaded({ memberships: [{ membership }] } as never, null as never);
  const send = (kind: MessageKind, to: string, name: string): void =>
    held.send({ kind, from, to: asNodeId(to), name });
  const sentAfter = async (ms: number): Promise<string[]> => {
    await clock.advance(ms);
    return sent.splice(0);
  };
  return {
    send,
    sentAfter,
    /** Hears these followers in this order, and returns the heartbeats to them that leave at once. */
    async round(followers: string, name = ''): Promise<string> {
      for (const each of followers) held.observer.onReceived({ from: each } as never);
      for (const to of followers) send('heartbeatRequest', to, to + name);
      return (await sentAfter(0)).join('');
    },
  };
}

test('a leader that is not busy holds nothing', async () => {
  const { send, sentAfter, round } = setUp(false);
  send('commitHint', 'a', 'hint');
  assert.deepEqual(await sentAfter(0), ['hint']);
  assert.deepEqual([await round('ab'), await round('ab')], ['ab', 'ab']);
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

test('frequent heartbeats go at once to the last heard voters that make a quorum', async () => {
  const three = setUp(true);
  assert.deepEqual([await three.round('ab'), await three.round('ab')], ['ab', 'b']);
  assert.equal(await three.round('ba'), 'a');
  const five = setUp(true, 'abcd');
  assert.deepEqual([await five.round('abcd'), await five.round('dbca')], ['abcd', 'ca']);
  const withLearner = setUp(true);
  await withLearner.round('abl');
  assert.match(await withLearner.round('abl'), /^b/);
});

test('if the follower that was asked fails, the other gets the newest heartbeat after 20 ms', async () => {
  const { round, send, sentAfter } = setUp(true);
  for (const name of ['1', '2', '3']) await round('ab', name);
  send('appendRequest', 'a', 'append');
  assert.deepEqual(await sentAfter(19), ['append']);
  assert.deepEqual(await sentAfter(1), ['a3']);
  assert.equal(await round('ab'), 'ab', 'rare heartbeats never wait');
});

test('a heartbeat that is sent replaces one that waits', async () => {
  const { round, sentAfter } = setUp(true);
  await round('ab');
  assert.deepEqual([await round('ab', '1'), await round('ba', '2')], ['b1', 'a2']);
  assert.deepEqual(await sentAfter(1000), ['b2']);
});
