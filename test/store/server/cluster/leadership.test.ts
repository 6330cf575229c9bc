import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Standing } from '../../../../src/identity/index.ts';
import { asNodeId, membershipOf } from '../../../../src/raft/index.ts';
import { Leadership } from '../../../../src/store/server/cluster/leadership.ts';
import { ended, told } from '../log/told.ts';

/** The member a, which is connected with neither b nor c. */
function alone(standing: Standing = { kind: 'admitted' }) {
  const world = told();
  const peers = { guard: { standing }, reaches: () => false, nameOf: (node: string) => node };
  const leadership = new Leadership({ ...world, peers });
  const membership = membershipOf(['a', 'b', 'c'].map(asNodeId));
  let leader: string | null = null;
  leadership.begin({
    status: () => {
      const known = leader === null ? null : asNodeId(leader);
      return { id: asNodeId('a'), leader: known, membership, electionTicks: 10 };
    },
  });
  const follow = (node: string | null, term: number): void => {
    leader = node;
    leadership.follow(node, term);
  };
  return { ...world, follow };
}

test('a long time without a leader is one warning, however many campaigns fail', async () => {
  const { clock, lines, textOf, follow } = alone();
  follow('b', 1);
  for (let at = 0; at < 100; at++) {
    follow(null, 1);
    await clock.advance(300);
  }
  assert.match(textOf('leader'), /reaches 1 of 3 voters, and 2 are needed. Missing: b, c/);
  follow('c', 2);
  await clock.advance(1000);
  const elected = 'info: elected leader';
  assert.deepEqual(lines, [
    elected,
    'info: lost leader',
    'warn: there is no leader',
    elected,
    ended,
  ]);
});

test('a member that waits for the founding says that', async () => {
  const { clock, textOf } = alone({ kind: 'founding' });
  await clock.advance(10_000);
  assert.match(textOf('leader'), /not admitted to a cluster yet.*not founded/);
});

test('frequent elections are reported until they stop, and rare ones are not', async () => {
  const { clock, textOf, follow } = alone();
  for (let term = 1; term <= 20; term++) {
    follow('b', term);
    await clock.advance(term < 15 ? 100_000 : 1000);
    if (term < 15) assert.equal(textOf('elections'), '');
  }
  assert.match(textOf('elections'), /5 elections within 4 s/);
  await clock.advance(150_000);
  assert.equal(textOf('elections'), '');
});
