import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Quota } from '../../../../src/store/server/kv/quota.ts';
import { Roster } from '../../../../src/store/server/machine/roster.ts';
import { watchSpace } from '../../../../src/store/server/maintenance/space-watch.ts';
import type { Member } from '../../../../src/store/server/member/member.ts';
import { told } from '../log/told.ts';

test('the quota and alarms are reported while they last', async () => {
  const world = told();
  const keyspace = { databaseBytes: 0, deferred: { isPostponed: false } };
  const machine = { keyspace, roster: new Roster() };
  const member = { hasCaughtUp: true, machine, supports: () => false } as unknown as Member;
  const quota = new Quota(member, 100, world.clock);
  watchSpace({ ...world, member, quota });
  const openAt = async (bytes: number): Promise<string> => {
    machine.keyspace.databaseBytes = bytes;
    await world.clock.advance(11_000);
    return world.problems.open.map(({ key }) => key).join();
  };
  assert.equal(await openAt(79), '');
  assert.equal(await openAt(80), 'quota');
  assert.equal(await openAt(101), 'quota,alarm:NOSPACE');
  quota.alarm = 'raised';
  assert.equal(await openAt(79), 'quota');
  assert.equal(quota.alarm, null);
  assert.equal(await openAt(74), '');
  machine.roster = new Roster({ members: [], removed: [], corrupt: ['b'] });
  assert.equal(await openAt(0), 'alarm:CORRUPT');
  assert.match(world.problems.open[0]?.remedy ?? '', /as soon as all members and learners/);
});
