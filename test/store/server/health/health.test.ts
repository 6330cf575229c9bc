import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { CorruptionStatus } from '../../../../src/cluster/startup/repairability.ts';
import { ReadError } from '../../../../src/persistence/disk/read-error.ts';
import { asNodeId, membershipOf } from '../../../../src/raft/index.ts';
import { Leadership } from '../../../../src/store/server/cluster/leadership.ts';
import { parseMemberFlags } from '../../../../src/store/server/config/flags.ts';
import { Health, type HealthOptions } from '../../../../src/store/server/health/health.ts';
import { LogDiskMonitor } from '../../../../src/store/server/health/log-disk-monitor.ts';
import { type HttpOptions, serveHttp } from '../../../../src/store/server/http/http-routes.ts';
import { Quota } from '../../../../src/store/server/kv/quota.ts';
import { Roster } from '../../../../src/store/server/machine/roster.ts';
import type { Member } from '../../../../src/store/server/member/member.ts';
import { ended, recordProblems } from '../log/recorded-problems.ts';

const nodes = (names: string) => [...names].map(asNodeId);

/** Member a, the leader of b and c, with health inputs that a test can change. */
function setUp(electionMs = 1000) {
  const recorder = recordProblems();
  const membership = membershipOf(nodes('abc'));
  const indices = { lastIndex: 5, durableIndex: 5, commitIndex: 5, leaderCommit: 0 };
  const status = {
    id: 'a',
    leader: 'a' as string | null,
    membership,
    committedMembership: membership,
    ...indices,
  };
  const transfers: string[] = [];
  const machine = { size: { databaseBytes: 0 }, roster: new Roster() };
  const member = {
    node: 'a',
    hasCaughtUp: true,
    isParticipating: true,
    thresholds: {},
    machine,
    query: (read: () => void) => read(),
    corruptionOf: () => null,
    replica: {
      status: () => status,
      responseTimeoutMs: () => electionMs,
      transferLeadership: (to: string) => transfers.push(to),
    },
  } as unknown as Member;
  const guard = {
    admissionStatus: { kind: 'admitted' },
    isCorruptionWidespread: false,
    transferTargets: ['b'],
    hasLostData: (_: string): boolean => false,
  };
  const peers = {
    guard,
    isRenewalDue: false,
    isReachable: () => false,
    nameOf: (node: string) => node,
  };
  const inputs = {
    member,
    peers,
    flags: parseMemberFlags([], {}),
    leadership: new Leadership({ ...recorder, peers }),
    files: {
      corruptionStatus: null as CorruptionStatus | null,
      unreadable: null as ReadError | null,
    },
    logDisk: new LogDiskMonitor(recorder.clock),
    stalls: { isStalled: false, isAfterLeaderLoss: false, poll() {}, hasNoticeFrom: () => false },
    quota: new Quota(member, 100, { isShort: false }),
    space: { volumes: [], intake: { shortfall: null } },
    reports: { successors: [] },
  };
  const health = new Health({ ...recorder, ...inputs } as unknown as HealthOptions);
  const failing = (): string =>
    health.readinessBlockers.map(({ failedCheck }) => failedCheck).join();
  return { ...recorder, ...inputs, status, machine, guard, transfers, health, failing };
}

test('a member without a leader becomes unready at once, and warns only after a while', async () => {
  const { clock, lines, textOf, status, failing } = setUp();
  status.leader = null;
  assert.deepEqual([failing(), lines], ['linearizable_read', []]);
  await clock.advance(30_000);
  assert.match(textOf('leader'), /reaches 1 of 3 voters, and 2 are needed. Missing: b, c/);
  status.leader = 'c';
  assert.deepEqual([failing(), lines], ['', ['warn: there is no leader', ended]]);
});

test('a member reports that it is waiting for the cluster to bootstrap', async () => {
  const { clock, textOf, status, guard } = setUp();
  status.leader = null;
  guard.admissionStatus.kind = 'founding';
  await clock.advance(11_000);
  assert.match(textOf('leader'), /not admitted to a cluster yet.*not bootstrapped/);
});

test('wiping one of three voters is reported as quorum loss only if the joint configuration needs that voter', async () => {
  const { clock, textOf, status, guard } = setUp();
  status.leader = null;
  guard.hasLostData = (node) => node === 'b';
  await clock.advance(30_000);
  assert.equal(textOf('majority'), '');
  status.membership = { ...status.membership, outgoing: nodes('ab') };
  await clock.advance(30_000);
  assert.match(textOf('majority'), /data of b is gone.*old directory.*--force-new-cluster/);
});

test('frequent elections are reported until they stop, and rare ones are not', async () => {
  const { clock, textOf, leadership } = setUp();
  for (let term = 1; term <= 20; term++) {
    leadership.recordChange('b', term);
    await clock.advance(term < 15 ? 100_000 : 1000);
    if (term < 15) assert.equal(textOf('elections'), '');
  }
  assert.match(textOf('elections'), /5 elections within 4 s/);
  await clock.advance(150_000);
  assert.equal(textOf('elections'), '');
});

test('a member is ready only after the joint configuration has ended and its address is recorded', async () => {
  const { clock, status, peers, health } = setUp();
  const stable = status.membership;
  let isReady = false;
  status.committedMembership = { ...stable, voters: nodes('bc'), learners: nodes('a') };
  void health.whenReady().then(() => {
    isReady = true;
  });
  await clock.advance(1000);
  status.committedMembership = { ...stable, outgoing: nodes('bc') };
  await clock.advance(1000);
  status.committedMembership = stable;
  peers.isRenewalDue = true;
  await clock.advance(1000);
  assert.equal(isReady, false);
  peers.isRenewalDue = false;
  await clock.advance(1000);
  assert.equal(isReady, true);
});

for (const electionMs of [2000, 10_000]) {
  test(`a leader with the only stalled disk transfers leadership after an election timeout of ${electionMs} ms`, async () => {
    const { clock, status, transfers, lines, failing } = setUp(electionMs);
    status.commitIndex = ++status.lastIndex;
    await clock.advance(electionMs);
    assert.deepEqual([transfers, failing()], [[], '']);
    await clock.advance(1000);
    assert.deepEqual([transfers, failing()], [['b'], 'linearizable_read']);
    status.durableIndex = status.lastIndex;
    await clock.advance(500);
    assert.equal(failing(), '');
    await clock.advance(10_000);
    assert.equal(lines.at(-1), ended);
  });
}

test('a new leader whose stall began without a leader keeps leadership, unless the stall lasts', async () => {
  const { clock, stalls, transfers } = setUp();
  Object.assign(stalls, { isStalled: true, isAfterLeaderLoss: true });
  await clock.advance(1000);
  assert.deepEqual(transfers, []);
  stalls.isAfterLeaderLoss = false;
  await clock.advance(1000);
  assert.deepEqual(transfers, ['b']);
});

test('if all disks are equally slow, the leader keeps leadership, stays ready, and warns once', async () => {
  const { clock, status, transfers, lines, failing } = setUp();
  for (let at = 0; at < 20; at++) {
    status.lastIndex++;
    await clock.advance(2500);
    status.commitIndex = status.lastIndex;
    // The entry just missed an fsync on the leader, so it must wait for a second one.
    await clock.advance(2500);
    assert.equal(failing(), '');
    status.durableIndex = status.lastIndex;
  }
  assert.deepEqual([transfers, lines], [[], ['warn: the disk is slow']]);
});

test('a leader with a stalled disk keeps leadership if its followers have also stopped persisting entries', async () => {
  const { clock, status, transfers, failing } = setUp();
  status.commitIndex = ++status.lastIndex;
  await clock.advance(500);
  status.lastIndex++;
  await clock.advance(60_000);
  assert.deepEqual([transfers, failing()], [[], '']);
});

test('consecutive slow fsyncs raise the slow disk warning, and isolated ones do not', async () => {
  const { clock, logDisk, health } = setUp();
  const { onPersisted } = logDisk.wrapObserver({});
  for (let at = 0; at < 100; at++) onPersisted(1, 0, at % 5 === 4 ? 1 : 400);
  assert.equal(health.evaluate().size, 0);
  for (let at = 0; at < 10; at++) onPersisted(1, 50, 150);
  assert.match(`${health.evaluate().get('disk')?.cause}`, /10 consecutive log fsyncs .* 200 ms/);
  await clock.advance(11_000);
  assert.equal(health.evaluate().size, 0);
});

test('a member with corrupt or unreadable files reports not ready, unless the other voters are affected too', () => {
  const { files, guard, health, failing } = setUp();
  files.unreadable = new ReadError('a.table', new Error('EIO'));
  assert.deepEqual([failing(), health.alarms], ['serializable_read', []]);
  const corruption = { where: 'b.table', what: 'its checksum is wrong' };
  files.corruptionStatus = { corruption, repairability: 'noOption', repairRequest: null };
  assert.equal(failing(), 'serializable_read,data_corruption');
  guard.isCorruptionWidespread = true;
  assert.deepEqual([failing(), health.alarms], ['', [{ node: 'a', name: 'CORRUPT' }]]);
});

test('quota warnings and alarms are reported until their cause is gone', async () => {
  const { clock, machine, problems } = setUp();
  const openAt = async (bytes: number): Promise<string> => {
    machine.size.databaseBytes = bytes;
    await clock.advance(1000);
    return problems.open.map(({ key }) => key).join();
  };
  assert.equal(await openAt(79), '');
  assert.equal(await openAt(80), 'quota');
  assert.equal(await openAt(101), 'quota,alarm:NOSPACE');
  assert.equal(await openAt(79), 'quota');
  assert.equal(await openAt(74), '');
  machine.roster = new Roster({ members: [], removed: [], corrupt: ['b'] });
  assert.equal(await openAt(0), 'alarm:CORRUPT');
  assert.match(problems.open[0]?.remedy ?? '', /It then replaces itself$/);
});

test('a corrupt member, a learner and a stalled member are reported as not healthy', async () => {
  const { member, machine, health, stalls } = setUp();
  const roster = (corrupt: string[], isLearner = false): void => {
    const members = [{ node: 'a', name: 'a', peerURLs: [], clientURLs: [], isLearner }];
    machine.roster = new Roster({ members, removed: [], corrupt });
  };
  const get = async (target: string): Promise<readonly [status: number, body: string]> => {
    let response: readonly [number, string] = [0, ''];
    await serveHttp({ member, health } as unknown as HttpOptions, {
      verb: 'GET',
      target,
      body: (async function* () {})(),
      waitingBytes: 0,
      onClose: null,
      isEncrypted: false,
      lineEnd: '\n',
      header: () => undefined,
      begin: (status) => {
        response = [status, ''];
      },
      write: (text) => {
        response = [response[0], response[1] + text];
      },
      abort() {},
      end() {},
    });
    return response;
  };
  roster(['b']);
  assert.deepEqual(await get('/health'), [200, '{"health":"true","reason":""}']);
  assert.deepEqual(await get('/readyz'), [200, 'ok\n']);
  roster(['a', 'b']);
  assert.deepEqual(await get('/health'), [503, '{"health":"false","reason":"ALARM CORRUPT"}']);
  assert.equal(member.outage, 'corrupt');
  const [status, body] = await get('/readyz');
  assert.equal(status, 503);
  assert.match(body, /^\[-\]data_corruption failed$/m);
  assert.equal((await get('/readyz/data_corruption'))[0], 503);
  const others = ['/readyz?exclude=data_corruption', '/readyz/linearizable_read'];
  for (const target of others) assert.deepEqual(await get(target), [200, 'ok\n']);
  assert.equal((await get('/readyz/other'))[0], 404);
  assert.deepEqual(await get('/livez'), [200, 'ok\n']);
  roster([], true);
  await health.whenReady();
  assert.equal((await get('/readyz/non_learner'))[0], 503);
  roster([]);
  stalls.isStalled = true;
  member.query = () => assert.fail('a health check must not wait for a read on a stalled member');
  for (const target of ['/readyz', '/health'])
    assert.match((await get(target))[1], /out of service/);
});
