/** The leader reconciles the Raft configuration with the member list that clients have requested. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import { asNodeId, membershipOf } from '../../../../src/raft/index.ts';
import { syncMembership } from '../../../../src/store/server/cluster/membership-sync.ts';
import { Roster } from '../../../../src/store/server/machine/roster.ts';
import type { Member } from '../../../../src/store/server/member/member.ts';

/** The learners that the leader proposes when "b" is in the roster but not in the Raft configuration. */
async function learnersAfter(catchUp: (roster: Roster) => void): Promise<string[]> {
  const clock = new VirtualClock();
  const roster = new Roster();
  roster.change({ kind: 'add', node: 'b', peerURLs: ['http://b:1'], isLearner: true });
  const proposed: string[] = [];
  const replica = {
    leader: 'a',
    status: () => ({ id: 'a', membership: membershipOf([asNodeId('a')]), peers: [] }),
    changeMembership: (_voters: string[], learners: string[]) => {
      proposed.push(...learners);
      return new Promise(() => {});
    },
  };
  const query = (read: () => void): void => {
    catchUp(roster);
    read();
  };
  const member = { node: 'a', replica, machine: { roster }, query } as unknown as Member;
  syncMembership(member, { cluster: null }, clock);
  await clock.advance(1000);
  return proposed;
}

test('the leader adds a requested member that is missing from the Raft configuration', async () => {
  assert.deepEqual(await learnersAfter(() => {}), ['b']);
});

test('a leader does not re-add a removed member just because it has not yet applied the removal', async () => {
  const remove = (roster: Roster): void => roster.change({ kind: 'remove', node: 'b' });
  assert.deepEqual(await learnersAfter(remove), []);
});
