/** Members that are added, lost, replaced and removed. */

import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, rmSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { VirtualClock } from '../../../../src/lab/model/time/virtual-clock.ts';
import { asNodeId, membershipOf } from '../../../../src/raft/index.ts';
import { AddressBook } from '../../../../src/store/server/cluster/address-book.ts';
import { membersOf } from '../../../../src/store/server/cluster/cluster-service.ts';
import { nextMembership } from '../../../../src/store/server/cluster/membership-sync.ts';
import { parseMemberFlags } from '../../../../src/store/server/config/flags.ts';
import { Roster } from '../../../../src/store/server/machine/roster.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { repositoryFile, run } from '../../../support/process.ts';
import { Members, post } from '../members.ts';

interface MemberMessage {
  readonly ID: string;
  readonly name?: string;
  readonly isLearner?: boolean;
}

async function list(port: number | undefined): Promise<readonly MemberMessage[]> {
  for (;;) {
    const { status, body } = await post(port, 'cluster/member/list', { linearizable: true });
    if (status === 200) return body['members'] as readonly MemberMessage[];
  }
}

const names = (members: readonly MemberMessage[]): string =>
  members
    .map(({ name }) => name)
    .sort()
    .join(' ');

/** Removes a member, retrying until the cluster accepts the removal. */
async function remove(port: number | undefined, id: unknown): Promise<void> {
  while ((await list(port)).some(({ ID }) => ID === id)) {
    await post(port, 'cluster/member/remove', { ID: id });
  }
}

const put = (key: string) => ({ key: Buffer.from(key).toString('base64'), value: 'eA==' });

test('a store grows from one member to three, without losing a write', async () => {
  const members = await Members.start(1);
  let written = 0;
  let isOver = false;
  const writing = (async () => {
    while (!isOver) {
      const { status } = await post(members.ports[0], 'kv/put', put(`k${written}`));
      if (status === 200) written++;
    }
  })();
  await members.add();
  await members.add();
  isOver = true;
  await writing;
  assert.equal(names(await list(members.ports[2])), 'n0 n1 n2');
  const range = { key: 'AA==', range_end: 'AA==', count_only: true };
  // Once both new members are voters, the cluster must survive the loss of the first member.
  while ((await list(members.ports[1])).some(({ isLearner }) => isLearner));
  await members.kill(0);
  for (;;) {
    const { status, body } = await post(members.ports[2], 'kv/range', range);
    if (status === 200) return assert.equal(body['count'], String(written));
  }
});

test('a restarted member catches up from a leader that was added while it was down', async () => {
  const members = await Members.start(3, ['--strict-reconfig-check=false']);
  await members.kill(2);
  await members.add();
  const { ports } = members;
  const added = (await list(ports[0])).find(({ name }) => name === 'n3');
  for (;;) {
    const { body } = await post(ports[3], 'maintenance/status', {});
    if (body['leader'] === added?.ID) break;
    for (const port of ports.slice(0, 2))
      await post(port, 'maintenance/transfer-leadership', { targetID: added?.ID });
  }
  await members.restart(2);
  while ((await post(ports[2], 'kv/put', put('back'))).status !== 200);
});

test('MemberAdd reports the requested role, and rejects invalid peer URLs', async () => {
  const { ports } = await Members.start(1);
  const [first = 0, second = 0] = await freePorts(2);
  const add = (isLearner: boolean, portAndPath: number | string) =>
    post(ports[0], 'cluster/member/add', {
      peerURLs: [`http://127.0.0.1:${portAndPath}`],
      isLearner,
    });
  const kinds = [await add(false, first), await add(true, second)].map(
    ({ body }) => (body['member'] as MemberMessage).isLearner,
  );
  assert.deepEqual(kinds, [undefined, true]);
  for (const portAndPath of ['', `${first}/path`]) {
    const { body } = await add(true, portAndPath);
    assert.match(String(body['message']), /given member URLs are invalid$/);
  }
});

test('a learner that has never started is not promoted', async () => {
  const { ports } = await Members.start(1);
  const [port = 0] = await freePorts(1);
  const learner = { peerURLs: [`http://127.0.0.1:${port}`], isLearner: true };
  const { ID } = (await post(ports[0], 'cluster/member/add', learner)).body[
    'member'
  ] as MemberMessage;
  const { status, body } = await post(ports[0], 'cluster/member/promote', { ID });
  assert.equal(status, 400);
  assert.match(String(body['message']), /which is in sync with leader$/);
});

test('the last member cannot be removed', async () => {
  const { ports } = await Members.start(1);
  const list = () => post(ports[0], 'cluster/member/list', {});
  const [{ ID }] = (await list()).body['members'] as [MemberMessage];
  const { status, body } = await post(ports[0], 'cluster/member/remove', { ID });
  assert.equal(status, 400);
  assert.match(String(body['message']), /not enough started members$/);
  assert.equal(((await list()).body['members'] as MemberMessage[]).length, 1);
});

test('concurrent removals of the last two members do not leave the cluster empty', () => {
  const roster = new Roster();
  for (const node of ['a', 'b']) roster.publish({ node, name: node, clientURLs: ['http://c:1'] });
  roster.change({ kind: 'add', node: 'c', peerURLs: ['http://c:2'], isLearner: false });
  roster.change({ kind: 'remove', node: 'a' });
  assert.throws(() => roster.change({ kind: 'remove', node: 'b' }), /notEnoughStarted/);
  assert.deepEqual([...roster.removed], ['a']);
});

test('a member that lost its data directory cannot restart, but can be replaced by a new member', async () => {
  const members = await Members.start(3);
  await members.kill(2);
  rmSync(members.dataOf(2), { recursive: true });
  assert.match(
    await members.startExpectingFailure(2),
    /has been a member.*--rejoin.*member remove ID.*member add n2/,
  );
  const lost = (await list(members.ports[0])).find(({ name }) => name === 'n2');
  await remove(members.ports[0], lost?.ID);
  await members.add();
  assert.equal(names(await list(members.ports[0])), 'n0 n1 n3');
  await members.kill(0);
  await members.restart(0);
});

test('a member with an empty or copied data directory is rejected, even if the others lack a quorum without it', async () => {
  const members = await Members.start(3);
  await members.kill(1);
  await members.kill(2);
  rmSync(members.dataOf(2), { recursive: true });
  // If n0 has not yet applied n2's publish command, the identity check rejects n2 instead.
  assert.match(
    await members.startExpectingFailure(2),
    /n2 has been a member of (this|the) cluster/,
  );
  const isData = (path: string): boolean => !path.includes('lock-');
  cpSync(members.dataOf(1), members.dataOf(2), { recursive: true, filter: isData });
  assert.match(
    await members.startExpectingFailure(2),
    /belongs to the member at .*Use the directory of n2/,
  );
  truncateSync(join(members.dataOf(2), 'members.json'), 100);
  assert.match(await members.startExpectingFailure(2), /members.json is damaged.*--rejoin/);
});

test('a removed leader transfers leadership, exits, and cannot restart', async () => {
  const members = await Members.start(3);
  const { body } = await post(members.ports[0], 'maintenance/status', {});
  const all = await list(members.ports[0]);
  const leader = Number(all.find(({ ID }) => ID === body['leader'])?.name?.slice(1));
  const other = members.ports[(leader + 1) % 3];
  await remove(other, body['leader']);
  while ((await post(other, 'kv/put', put('after'))).status !== 200);
  assert.match(await members.untilEnded(leader), /was removed from the cluster/);
  assert.match(
    await members.startExpectingFailure(leader),
    /was removed from the cluster: to add it again/,
  );
});

test('a drained member gives up leadership and serves no clients, but still votes', async () => {
  const members = await Members.start(3);
  const { body } = await post(members.ports[0], 'maintenance/status', {});
  const all = await list(members.ports[0]);
  const leader = Number(all.find(({ ID }) => ID === body['leader'])?.name?.slice(1));
  const id = BigInt(String(body['leader'])).toString(16);
  const [other = 0, third = 0] = [(leader + 1) % 3, (leader + 2) % 3];
  const flags = ['--endpoints', `127.0.0.1:${members.ports[other]}`, '--command-timeout', '60'];
  const ctl = repositoryFile('bin/raftwright');
  const { status, stdout, stderr } = await run(ctl, ['ctl', 'drain', id, ...flags]);
  assert.equal(status, 0, stderr);
  assert.match(stdout, /no longer serves clients/);
  await members.kill(third);
  while ((await post(members.ports[other], 'kv/put', put('after'))).status !== 200);
  await assert.rejects(async () => {
    for (;;) await post(members.ports[leader], 'kv/put', put('refused'));
  });
});

test('a new member is promoted to voter only once it responds', () => {
  const roster = new Roster();
  const [a, b] = ['a', 'b'].map(asNodeId) as [
    ReturnType<typeof asNodeId>,
    ReturnType<typeof asNodeId>,
  ];
  roster.change({ kind: 'add', node: 'b', peerURLs: ['http://b:1'], isLearner: false });
  const status = (learners: readonly string[], peers: readonly object[]) =>
    ({
      id: a,
      membership: { ...membershipOf([a]), learners: learners.map(asNodeId) },
      peers,
      electionTicks: 10,
    }) as unknown as Parameters<typeof nextMembership>[0];
  assert.deepEqual(nextMembership(status([], []), roster), { voters: ['a'], learners: ['b'] });
  assert.equal(nextMembership(status(['b'], [{ peer: b, ticksSinceContact: 99 }]), roster), null);
  const responsive = status(['b'], [{ peer: b, ticksSinceContact: 1, matchIndex: 1 }]);
  assert.deepEqual(nextMembership(responsive, roster), { voters: ['a', 'b'], learners: [] });
});

test('a member is removed only if a majority of the remaining voters responds', () => {
  const roster = new Roster();
  roster.change({ kind: 'remove', node: 'c' });
  const [a, b, c] = ['a', 'b', 'c'].map(asNodeId);
  const status = (ticksSinceContactWithB: number, matchIndex = 1) =>
    ({
      id: a,
      membership: membershipOf(['a', 'b', 'c'].map(asNodeId)),
      peers: [
        { peer: b, ticksSinceContact: ticksSinceContactWithB, matchIndex },
        { peer: c, ticksSinceContact: 1, matchIndex: 1 },
      ],
      electionTicks: 10,
    }) as unknown as Parameters<typeof nextMembership>[0];
  assert.equal(nextMembership(status(99), roster), null);
  assert.equal(
    nextMembership(status(1, 0), roster),
    null,
    'b must not count before it has responded to the new leader',
  );
  assert.deepEqual(nextMembership(status(1), roster)?.voters, ['a', 'b']);
});

test('a removed member exits once its removal is committed, even if it was offline at the time', async (t) => {
  const dataDir = mkdtempSync(join(tmpdir(), 'raftwright-removed-'));
  t.after(() => rmSync(dataDir, { recursive: true }));
  const clock = new VirtualClock();
  const roster = new Roster();
  const status = {
    membership: membershipOf(['a', 'b'].map(asNodeId)),
    lastIndex: 1,
    commitIndex: 1,
  };
  const addressBook = (node: string, known: Roster, stop = () => {}): AddressBook =>
    new AddressBook({
      bootstrap: { cluster: 'c', node, first: ['a', 'b'], addresses: {} },
      clock,
      stop,
      log: () => {},
      machine: { roster: known },
      network: {},
      status: () => status,
      hasCaughtUp: () => true,
      flags: parseMemberFlags(['--data-dir', dataDir], {}),
      clusterId: () => 'x',
      problems: { set() {} },
    } as unknown as ConstructorParameters<typeof AddressBook>[0]);
  const ended: string[] = [];
  const other = addressBook('a', roster);
  const online = addressBook('b', roster, () => ended.push('present'));
  const offline = addressBook('b', new Roster(), () => ended.push('away'));
  const connect = async (): Promise<void> => {
    for (const removed of [online, offline]) {
      // A rejection by a newly added peer that does not know this member yet is not a removal.
      assert.ok(!removed.isRemoval('b is no peer of x, which was not told its address'));
      assert.ok(
        !removed.isRemoval('b was removed from the cluster y'),
        'a removal from another cluster must be ignored',
      );
      other.cleanUp();
      try {
        other.admit('b');
      } catch (error) {
        if (removed.isRemoval((error as Error).message)) removed.recordRemoval();
      }
    }
    await clock.advance(1000);
  };
  roster.change({ kind: 'remove', node: 'b' });
  online.syncFromRoster();
  await connect();
  Object.assign(status, { membership: membershipOf([asNodeId('a')]), lastIndex: 2 });
  await connect();
  assert.deepEqual(ended, [], 'the member must keep voting until its removal commits');
  status.commitIndex = 2;
  await connect();
  assert.deepEqual(ended.sort(), ['away', 'present']);
});

test('the member list includes initial members before they start, and removed voters until the removal commits', () => {
  const before = new Roster();
  const peerURLs = ['http://c:1'];
  before.change({ kind: 'add', node: 'c', peerURLs, isLearner: false });
  before.publish({ node: 'c', name: 'third', clientURLs: [] });
  before.change({ kind: 'remove', node: 'c' });
  const roster = new Roster(JSON.parse(JSON.stringify(before.save())));
  const group = (voters: string, outgoing = '') => ({
    voters: [...voters],
    outgoing: [...outgoing],
    learners: [],
  });
  const listed = (membership: object, committedMembership = membership) => {
    const replica = { status: () => ({ membership, committedMembership }) };
    const firstPeerURLs = new Map([['a', ['http://a:1']]]);
    const member = { replica, machine: { roster }, idOfMember: () => 1n, firstPeerURLs };
    return membersOf(member as unknown as Parameters<typeof membersOf>[0]);
  };
  const listedMember = { ID: 1n, name: 'third', peerURLs, clientURLs: [], isLearner: false };
  assert.deepEqual(listed(group('abc'))[2], listedMember);
  assert.deepEqual(listed(group('ab', 'abc'))[2], listedMember);
  assert.deepEqual(
    listed(group('ab'), group('ab', 'abc'))[2],
    listedMember,
    'an uncommitted removal must not hide the member',
  );
  assert.equal(listed(group('ab')).length, 2);
  assert.equal(
    listed(group('ab'), group('ab', 'a'))[1]?.isLearner,
    true,
    'a member must be listed as a learner until its promotion commits',
  );
  assert.deepEqual(listed(group('a'))[0]?.peerURLs, ['http://a:1']);
});
