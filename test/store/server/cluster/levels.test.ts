/** Feature levels: new kinds of log commands are used only once all members support them. */

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { version } from '../../../../src/common/version.ts';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import { putRequest } from '../../../../src/store/api/kv.ts';
import { findBootstrap } from '../../../../src/store/server/cluster/bootstrap.ts';
import { Levels } from '../../../../src/store/server/cluster/levels.ts';
import { parseMemberFlags } from '../../../../src/store/server/config/flags.ts';
import {
  maxSupportedLevel,
  minSupportedLevel,
} from '../../../../src/store/server/config/version.ts';
import { realHost } from '../../../../src/store/server/host.ts';
import { commandKinds, requiredLevels } from '../../../../src/store/server/machine/commands.ts';
import { Roster } from '../../../../src/store/server/machine/roster.ts';
import { StoreMachine } from '../../../../src/store/server/machine/store-machine.ts';
import { Member } from '../../../../src/store/server/member/member.ts';
import {
  eventLoopClock,
  freeAddresses,
  openTestNode,
} from '../../../cluster/transport/tcp-helpers.ts';
import { keyspaceInMemory } from '../../mvcc/in-memory.ts';
import { Members } from '../members.ts';

/** Creates the leader "a" of a three-member cluster, with one state machine that stands for all members. */
function createLeader(needed = requiredLevels) {
  const clock = new VirtualClock();
  const machine = new StoreMachine(keyspaceInMemory);
  const status = {
    currentTerm: 1,
    membership: { voters: ['a', 'b'], outgoing: [], learners: ['c'] },
  };
  const replica = {
    leader: 'a',
    status: () => status,
    responseTimeoutMs: () => 0,
    machineLoad: { delayMs: 0, ownBytesPerMs: 0 },
    slowUntilMs: 0,
    submit: async ({ command }: { command: Uint8Array }) => ({
      kind: 'done',
      index: 1,
      result: machine.apply(command),
    }),
  } as unknown as Member['replica'];
  const member = new Member({ node: 'a', cluster: 'x', replica, machine, requiredLevels: needed });
  const levels = new Levels('2.0.0', () => machine.roster.level);
  levels.startUpgradeTimer(member, clock);
  const put = (value = 'v'): Promise<string> =>
    new Promise((resolve) => {
      const call = { timeoutMs: 1000, fail: (error: object) => resolve(String(error)) };
      const request = putRequest.encode({ key: 'k', value });
      member.command(commandKinds.put, request, call, () => resolve('OK'));
    });
  return { clock, machine, levels, put };
}

test('a command that an older member does not support is rejected until that member is upgraded', async () => {
  // Pretend that puts require the highest feature level, and that the learner's version lacks it.
  const needed = new Map([[commandKinds.put, maxSupportedLevel]]);
  const older = JSON.stringify({ level: maxSupportedLevel - 1, version: '1.0.0' });
  const { clock, machine, levels, put } = createLeader(needed);
  levels.check(older);
  levels.admit('b', levels.about);
  levels.admit('c', older);
  await clock.advance(1000);
  assert.match(await put(), /etcdserver: not capable/);
  levels.admit('c', levels.about);
  await clock.advance(1000);
  assert.equal(await put(), 'OK');
  assert.equal(machine.roster.level, maxSupportedLevel);
  assert.throws(() => levels.check(older), {
    message:
      "this member's version (1.0.0) is too old for the cluster: start it with 2.0.0 or newer",
  });
});

test('members that have never connected do not keep a cluster below the minimum feature level', async () => {
  const { clock, machine } = createLeader();
  await clock.advance(1000);
  assert.equal(machine.roster.level, minSupportedLevel);
});

test('a command of any size is accepted before the log records a feature level', async () => {
  const { machine, put } = createLeader();
  assert.equal(await put('v'.repeat(16 * 2 ** 20)), 'OK');
  assert.equal(machine.roster.level, 0);
});

test('a peer older than 0.8.0 is rejected at any feature level, with the steps to upgrade', () => {
  const levels = new Levels(version, () => 0);
  const aboutOf = (sent: string): string => JSON.stringify({ level: 5, version: sent });
  for (const about of [null, aboutOf('0.1.0'), aboutOf('0.7.0')])
    assert.throws(() => levels.check(about), /upgrade all nodes to 0\.8\.0 first, .* or stop all/);
  for (const sent of ['0.8.0', '0.10.0', '1.0.0']) levels.check(aboutOf(sent));
});

test('adding a member cancels a concurrent feature level increase, because the new member may run an older version', () => {
  const roster = new Roster();
  roster.change({ kind: 'add', node: 'b', peerURLs: ['http://b:1'], isLearner: false });
  roster.raise({ level: 1, members: ['a'] });
  assert.equal(roster.level, 0);
  roster.raise({ level: 1, members: ['a', 'b'] });
  assert.equal(roster.level, 1);
  roster.raise({ level: 0, members: ['a', 'b'] });
  assert.equal(roster.level, 1, 'the feature level must never decrease');
});

const remedy = RegExp(
  `this version \\(${version}, feature level ${maxSupportedLevel}\\) is too old for the cluster \\(feature level ${maxSupportedLevel + 1}\\): ` +
    'start this member with the same version as the others',
);

test('a member stops applying the log at a feature level that it does not support', () => {
  const level = maxSupportedLevel + 1;
  assert.throws(() => new Roster().raise({ level, members: [] }), remedy);
  assert.throws(() => new Roster({ members: [], removed: [], level }), remedy);
});

test('a member whose version is too old for its cluster refuses to start, and changes no files', async () => {
  const members = await Members.start(1);
  await members.kill(0);
  const path = join(members.dataOf(0), 'members.json');
  const newer = { ...JSON.parse(readFileSync(path, 'utf8')), level: maxSupportedLevel + 1 };
  writeFileSync(path, JSON.stringify(newer));
  assert.match(await members.startExpectingFailure(0), remedy);
  assert.deepEqual(JSON.parse(readFileSync(path, 'utf8')), newer);
});

test('a member whose version is too old for a cluster refuses to join it', async (t) => {
  const addresses = await freeAddresses('a', 'b');
  const known = {
    cluster: 'x',
    isNewest: true,
    first: ['a'],
    members: [],
    level: maxSupportedLevel + 1,
  };
  const introduction = async (): Promise<string> => JSON.stringify(known);
  const node = await openTestNode('a', addresses, { introduction });
  t.after(() => node.links.close());
  const cluster = `a=http://${addresses['a']},b=http://${addresses['b']}`;
  const flags = ['--name', 'b', '--data-dir', '/nowhere', '--initial-cluster-state', 'existing'];
  const more = ['--initial-cluster-token', 'x', '--initial-cluster', cluster];
  await assert.rejects(
    findBootstrap(parseMemberFlags([...flags, ...more], {}), null, {
      ...realHost,
      clock: eventLoopClock,
    }),
    remedy,
  );
});

test('every log command kind above the minimum feature level declares the level that it requires', () => {
  const newer = Object.values(commandKinds).filter((kind) => kind > commandKinds.batch);
  assert.deepEqual([...requiredLevels.keys()], newer);
});
