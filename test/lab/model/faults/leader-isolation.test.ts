import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type Leader,
  startLeaderIsolation,
} from '../../../../src/lab/model/faults/leader-isolation.ts';
import { describeGrudge } from '../../../../src/lab/model/faults/nemesis.ts';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';

const nodes = ['n0', 'n1', 'n2'];

function start(leaders: readonly Leader[] | null) {
  const clock = new VirtualClock();
  const actions: string[] = [];
  const cancel = startLeaderIsolation({
    clock,
    nodes,
    network: {
      partition: (grudge) => actions.push(describeGrudge(grudge, nodes)),
      heal: () => actions.push('heal'),
    },
    leaders: () => leaders,
    onEvent: () => {},
    onIsolated: () => {},
    startNext() {
      actions.push('start next');
      return () => actions.push('cancel next');
    },
  });
  return { clock, actions, cancel };
}

test('leader isolation cuts off the leader with the highest term, and lasts until another node is elected', async () => {
  const leaders: Leader[] = [];
  const { clock, actions, cancel } = start(leaders);
  await clock.advance(60_000);
  assert.equal(actions.length, 0);

  leaders.push({ node: 'n0', term: 1 }, { node: 'n1', term: 2 });
  await clock.advance(60_000);
  leaders.push({ node: 'n1', term: 3 });
  await clock.advance(60_000);
  assert.deepEqual(actions, ['n1 | n0 n2']);

  leaders.push({ node: 'n2', term: 4 });
  await clock.advance(60_000);
  cancel();
  assert.deepEqual(actions, ['n1 | n0 n2', 'heal', 'start next', 'cancel next']);
});

test('leader isolation is skipped, and the other faults start, if nodes do not report their roles', async () => {
  const { clock, actions } = start(null);
  await clock.advance(60_000);
  assert.deepEqual(actions, ['start next']);
});

test('a cancelled leader isolation starts no further faults', async () => {
  const leaders = [{ node: 'n0', term: 1 }];
  const { clock, actions, cancel } = start(leaders);
  await clock.advance(60_000);
  cancel();
  leaders.push({ node: 'n1', term: 2 });
  await clock.advance(60_000);
  assert.deepEqual(actions, ['n0 | n1 n2']);
});
