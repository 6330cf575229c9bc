import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import {
  PreferredLeader,
  type PreferredLeaderOptions,
} from '../../../../src/store/server/cluster/preferred-leader.ts';
import { Problems } from '../../../../src/store/server/log/problems.ts';
import { Roster } from '../../../../src/store/server/machine/roster.ts';
import { integrationTest } from '../../../support/tiers.ts';
import { Members, post } from '../members.ts';
import { headerAt } from '../operator.ts';

/** Creates member a as an up-to-date follower of leader b. */
function setUp(preferredLeader = 'a') {
  const clock = new VirtualClock();
  const status = {
    role: 'follower',
    leader: 'b',
    membership: { voters: ['a', 'b'], learners: [] },
    lastIndex: 5,
    leaderCommit: 5,
    durableIndex: 5,
    appliedIndex: 5,
  };
  const requestTimes: number[] = [];
  const transfers: (string | undefined)[] = [];
  const replica = {
    status: () => status,
    transferLeadership: async (target?: string) => void transfers.push(target),
  } as unknown as PreferredLeaderOptions['member']['replica'];
  const roster = new Roster();
  const problems = new Problems(clock, () => {});
  const preference = new PreferredLeader({
    member: {
      node: 'a',
      hasCaughtUp: true,
      replica,
      machine: { roster },
    },
    flags: { name: 'a', preferredLeader },
    requestLeadership: () => requestTimes.push(clock.now()),
    isReady: () => !roster.corrupt.has('a'),
    clock,
    problems,
    log: () => {},
  });
  return { clock, status, asks: requestTimes, transfers, roster, problems, preference };
}

for (const index of ['durableIndex', 'appliedIndex'] as const) {
  test(`the preferred leader requests leadership only while its ${index} keeps up with the leader's log`, async () => {
    const { clock, status, asks: requestTimes } = setUp();
    status[index] = 4;
    await clock.advance(60_000);
    status[index] = 5;
    await clock.advance(2000);
    assert.deepEqual(requestTimes, [62_000]);
  });
}

test('the preferred leader doubles its backoff after each request, and resets it after leading for a long time', async () => {
  const { clock, status, asks: requestTimes } = setUp();
  await clock.advance(30_000);
  status.role = 'leader';
  await clock.advance(600_000);
  status.role = 'follower';
  await clock.advance(2000);
  assert.deepEqual(requestTimes, [2000, 6000, 14_000, 30_000, 632_000]);
});

test('after move-leader, the preferred leader does not request leadership until it has become leader some other way', async () => {
  const { clock, status, asks: requestTimes, preference } = setUp();
  preference.recordManualTransfer();
  await clock.advance(600_000);
  assert.equal(requestTimes.length, 0);
  status.role = 'leader';
  await clock.advance(1000);
  status.role = 'follower';
  await clock.advance(2000);
  assert.equal(requestTimes.length, 1);
});

test('a drained preferred leader stops requesting leadership, and gives it back if a transfer was in flight', async () => {
  const { clock, status, asks: requestTimes, transfers, preference } = setUp();
  await clock.advance(2000);
  preference.withdraw();
  status.role = 'leader';
  await clock.advance(5000);
  status.role = 'follower';
  await clock.advance(600_000);
  assert.deepEqual([requestTimes, transfers], [[2000], [undefined]]);
});

test('a preferred leader with corrupt keys does not request leadership', async () => {
  const { clock, asks: requestTimes, roster } = setUp();
  roster.noteCorrupt('a');
  await clock.advance(60_000);
  assert.deepEqual(requestTimes, []);
});

test('if two members both claim to be the preferred leader, the current leader stays and logs a warning', () => {
  const { status, transfers, problems, preference } = setUp();
  status.role = 'leader';
  preference.receive('b');
  assert.deepEqual([transfers, problems.open[0]?.peer], [[], 'b']);
});

test('a warning is raised while --preferred-leader does not name a voter', async () => {
  const { clock, roster, problems } = setUp('c');
  await clock.advance(5000);
  assert.equal(problems.open[0]?.remedy, 'name one of a, b, or omit the flag');
  roster.change({ kind: 'add', node: '17', peerURLs: [], isLearner: true });
  roster.publish({ node: '17', name: 'c', clientURLs: [] });
  await clock.advance(60_000);
  assert.match(problems.open[0]?.cause ?? '', /is a learner/);
  roster.change({ kind: 'promote', node: '17' });
  await clock.advance(500);
  assert.equal(problems.open.length, 0);
});

integrationTest(
  'leadership returns to the preferred member after its restart, and move-leader overrides the preference',
  async () => {
    const members = await Members.start(3, ['--preferred-leader', 'n2']);
    const [other, , port] = members.ports;
    await members.kill(2, 'SIGTERM');
    await members.restart(2);
    const { member_id: preferredId } = await headerAt(port);
    const { member_id: targetID } = await headerAt(other);
    const leader = async () => (await post(port, 'maintenance/status', {})).body['leader'];
    do {
      while ((await leader()) !== preferredId) await setTimeout(20);
    } while ((await post(port, 'maintenance/transfer-leadership', { targetID })).status !== 200);
    await members.untilLogged(2, /stopped requesting leadership/);
  },
);
