/** A member that rejoins gets its former role, unless an operator has changed the membership since. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type FormerRoles, mergeFormerRoles } from '../../../src/cluster/identity/former-roles.ts';
import { readState } from '../../../src/cluster/identity/index.ts';
import { nodeDisk } from '../../../src/persistence/index.ts';
import { repositoryFile } from '../../support/process.ts';
import { byRole, leaderOf, Scenario, votersAt, wipe } from './scenario.ts';

test('a note by a deposed leader does not survive a later change by an operator', () => {
  const stale: FormerRoles = {
    changedAt: { term: 1, index: 4 },
    roles: [{ node: 'a', role: 'voter', notedAt: { term: 2, index: 90 } }],
  };
  const changed: FormerRoles = { changedAt: { term: 3, index: 10 }, roles: [] };
  assert.deepEqual(mergeFormerRoles(stale, changed), changed);
  assert.deepEqual(mergeFormerRoles(changed, stale), changed);
});

test('cluster.json with former roles can be read', async () => {
  const disk = nodeDisk(repositoryFile('test/cluster/identity/with-former-roles'));
  const { formerRoles } = await readState(disk);
  assert.deepEqual(
    formerRoles?.roles.map(({ node, role }) => [node, role]),
    [['c', 'learner']],
  );
});

test('a voter that was removed in order to rejoin becomes a voter again after all nodes restart', async () => {
  const scenario = new Scenario();
  const [leader, follower, wiped] = byRole(await scenario.cluster());
  wipe(wiped);
  wiped.mayRejoin = true;
  wiped.start();
  while (votersAt(leader).includes(wiped.node)) await scenario.clock.advance(1);
  scenario.stop(leader, follower, wiped);
  await scenario.start(leader, follower);
  await scenario.start(wiped);
  assert.equal(votersAt(leaderOf([leader, follower])), 'n1 n2 n3');
});

test('a learner that asks to rejoin as a voter stays a learner', async () => {
  const scenario = new Scenario();
  const [leader, follower, learner] = byRole(await scenario.cluster());
  await scenario.changeVoters([leader], [leader, follower], [learner]);
  wipe(learner);
  learner.mayRejoin = true;
  await scenario.start(learner);
  await scenario.clock.advance(10_000);
  assert.equal(await scenario.read(learner), 'first-a');
  assert.deepEqual(leader.process?.replica?.status().membership.learners, [learner.node]);
  assert.equal(learner.process?.guard.isRejoining, false);
});
