/** What the doctor concludes from the reports of members. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Report, ReportedProblem } from '../../../../src/store/api/doctor.ts';
import { diagnose } from '../../../../src/store/server/doctor/diagnose.ts';
import { listing, reportOf, threeReports, unreachable } from './reports.ts';

/** Summarizes a diagnosis: its verdict, how many voters may still fail, and the title of each finding. */
function outline(reports: readonly Report[]): unknown[] {
  const { verdict, spareVoters, findings } = diagnose(reports);
  return [verdict, spareVoters, ...findings.map(({ what }) => what)];
}

const problem = (kind: string, more: Partial<ReportedProblem> = {}): ReportedProblem => ({
  kind,
  peer: '',
  what: `a ${kind} fault`,
  cause: 'why',
  remedy: 'repair this member',
  ...more,
});

const dead = { sees: { n3: unreachable } };
const withoutN3 = [reportOf('n1', dead), reportOf('n2', dead)];
const alone = reportOf('n3', { leader: '', sees: { n1: unreachable, n2: unreachable } });

test('the doctor reports how many failures a healthy cluster tolerates', () => {
  const { summary, findings } = diagnose(threeReports());
  assert.equal(
    summary,
    'The cluster is healthy. n1 leads, and 3 of 3 voters work. The cluster tolerates 1 more failure.',
  );
  assert.deepEqual(findings, []);
  const sized = (size: number): unknown[] =>
    outline(Array.from({ length: size }, (_, at) => reportOf(`n${at + 1}`, {}, size)));
  assert.deepEqual(sized(1), ['well', 0]);
  assert.deepEqual(sized(4), ['well', 1, 'The cluster has 4 voters']);
  assert.deepEqual(sized(5), ['well', 2]);
});

test("the doctor lists a dead member as unreachable, and merges two members' reports about it into one finding", () => {
  const problems = [problem('peer', { peer: 'n3' })];
  const { members, findings } = diagnose(withoutN3.map((one) => ({ ...one, problems })));
  assert.deepEqual(
    members.map(({ state, role, lag }) => `${state} ${role} ${lag}`),
    ['up leader 0', 'up follower 0', 'unreachable voter -1'],
  );
  const reasons = { cause: 'at n1 and n2: why', remedy: 'repair n1 and n2' };
  assert.deepEqual(findings, [{ severity: 'attention', what: 'n3 is unreachable', ...reasons }]);
});

test('the doctor does not recommend removing a member when there is no quorum', () => {
  const reports = [{ ...alone, problems: [problem('leader')] }];
  assert.deepEqual(outline(reports), [
    'broken',
    -1,
    'There is no quorum',
    'n1 is unreachable',
    'n2 is unreachable',
  ]);
  assert.doesNotMatch(JSON.stringify(diagnose(reports).findings), /member remove/);
});

test('the doctor treats paused members as down, although their connections are still open', () => {
  assert.deepEqual(outline([reportOf('n3', { leader: '' })]).slice(0, 2), ['broken', -1]);
  const silent = { isFollowing: false };
  assert.deepEqual(outline([reportOf('n1', { sees: { n2: silent, n3: silent } })]).slice(0, 2), [
    'broken',
    -1,
  ]);
});

test("the doctor merges both sides of a partition into one finding, using the majority's view", () => {
  const expected = ['attention', 0, 'n3 has no connection to or from n1 and n2'];
  assert.deepEqual(outline([{ ...alone, appliedIndex: 10 }, ...withoutN3]), expected);
  // The partitioned former leader still believes that it leads.
  const former = reportOf('n3', {
    leader: 'n3',
    term: 1,
    sees: { n1: unreachable, n2: unreachable },
  });
  assert.deepEqual(outline([former, ...withoutN3]), expected);
});

test('the doctor reports the direction of a one-way link failure', () => {
  const reports = threeReports({}, { n2: { sees: { n3: { isConnected: false } } } });
  assert.deepEqual(outline(reports), ['attention', 1, 'n2 cannot connect to n3']);
  // Either n2 collects the reports and its request is lost, or n3 does and the response is lost.
  assert.deepEqual(outline(reports.slice(0, 2)), ['attention', 1, 'n2 cannot connect to n3']);
  assert.deepEqual(outline(reports.toSpliced(1, 1)), [
    'attention',
    1,
    'n2 is running, but its report has not arrived',
  ]);
});

test('the doctor reports a cluster as broken if it has no leader, or its leader commits nothing', () => {
  assert.deepEqual(outline(threeReports({ leader: '' })), [
    'broken',
    1,
    'Enough voters are running, but there is no leader',
  ]);
  assert.equal(diagnose(threeReports({}, { n1: { leader: '' } })).verdict, 'broken');
  assert.deepEqual(outline(threeReports({ isStuck: true })), [
    'broken',
    1,
    'n1 leads, but has not committed a write for several seconds',
  ]);
});

test('a report from before an election does not make the doctor report a lost quorum', () => {
  const sees = { n1: unreachable };
  const reports = [reportOf('n2', { sees }), reportOf('n3', { leader: 'n2', term: 3, sees })];
  assert.deepEqual(outline(reports).slice(0, 3), ['attention', 0, 'n1 is unreachable']);
});

test('the doctor reports a member as lagging only if it lacks entries that were committed seconds ago', () => {
  const busy = { n1: { commitIndex: 50_000, appliedIndex: 50_000 } };
  assert.deepEqual(outline(threeReports({}, busy)), ['well', 1]);
  assert.deepEqual(outline(threeReports({}, { n3: { appliedIndex: 80 } })), [
    'attention',
    1,
    'n3 lags 20 entries behind',
  ]);
  const stalled = { n1: { sees: { n3: { matchIndex: 70 } } } };
  assert.deepEqual(outline(threeReports({}, stalled)), [
    'attention',
    0,
    'n3 lags 30 entries behind',
  ]);
});

test('the doctor attributes the lag of a member with a full disk to space, not to speed', () => {
  const { findings } = diagnose(
    threeReports({}, { n3: { appliedIndex: 80, problems: [problem('space')] } }),
  );
  assert.match(findings.find(({ what }) => what.includes('lags'))?.cause ?? '', /disk space/);
});

test('the doctor reports a slow disk only if the member with that disk has raised a warning about it', () => {
  const slow = { syncCount: 20, usualSyncMicros: 60_000, slowSyncMicros: 90_000 };
  assert.deepEqual(outline(threeReports(slow)), ['well', 1]);
  const reports = threeReports(
    {},
    { n2: { problems: [problem('disk')] }, n3: { ...slow, problems: [problem('disk')] } },
  );
  assert.deepEqual(outline(reports), ['attention', 1, 'n2 and n3 have slow disks']);
});

test('the doctor warns about the quota before writes are rejected', () => {
  const filled = (stateBytes: number, more = {}): unknown[] =>
    outline(threeReports({ stateBytes, compactsRegularly: true, ...more }));
  assert.deepEqual(filled(790_000), ['well', 1]);
  assert.deepEqual(filled(800_000, { problems: [problem('quota')] }), [
    'attention',
    1,
    'The quota is nearly used up',
  ]);
  assert.deepEqual(filled(1_000_001, { isFull: true, problems: [problem('alarm')] }), [
    ...['broken', 1, 'n1, n2 and n3 have a NOSPACE alarm: puts and new leases are refused'],
  ]);
  assert.deepEqual(outline(threeReports({}, { n2: { quotaBytes: 2 ** 50 } })), [
    'well',
    1,
    'The members have different quotas',
  ]);
});

test('the doctor notes an uncompacted history, and warns once it is large', () => {
  const never = 'The history is never compacted';
  assert.deepEqual(outline(threeReports({ revision: 2000 })), ['well', 1, never]);
  assert.deepEqual(outline(threeReports({ revision: 200_000 })), ['attention', 1, never]);
  assert.deepEqual(outline(threeReports({ stateBytes: 300_000 })), ['attention', 1, never]);
  assert.deepEqual(outline(threeReports({ revision: 200_000, compactsRegularly: true })), [
    'well',
    1,
  ]);
  const idle = { revision: 5, compactRevision: 5, uncompactedSeconds: 30 * 3600 };
  assert.deepEqual(outline(threeReports({ ...idle, stateBytes: 300_000 })), ['well', 1]);
  const byClients = { revision: 200_000, compactRevision: 5 };
  assert.deepEqual(outline(threeReports(byClients)), ['well', 1]);
  assert.deepEqual(outline(threeReports({ ...byClients, uncompactedSeconds: 30 * 3600 })), [
    'attention',
    1,
    'The history has not been compacted for 30 hours',
  ]);
});

test('the doctor lists a corrupt member only once', () => {
  const reports = threeReports({ sees: { n2: { isCorrupt: true } }, problems: [problem('alarm')] });
  assert.deepEqual(outline(reports), [
    'attention',
    1,
    'n2 has a CORRUPT alarm, and refuses clients',
  ]);
});

test('the doctor names a corrupt member and its file, even if that member only sends repair requests', () => {
  const damage = '/d/0000000001.wal, byte 7 is damaged: a record has changed';
  const corruptionProblem = {
    ...problem('damage'),
    what: 'this member is damaged, and is not ready',
  };
  const running = threeReports(
    { sees: { n2: { damage } } },
    { n2: { problems: [corruptionProblem] } },
  );
  assert.deepEqual(outline(running), ['attention', 1, 'n2 is damaged, and is not ready']);
  const requestingRepair = ['n1', 'n3'].map((node) =>
    reportOf(node, { sees: { n2: { ...unreachable, damage } } }),
  );
  assert.deepEqual(outline(requestingRepair), [
    'attention',
    0,
    'n2 is damaged, and does not participate',
  ]);
  for (const reports of [running, requestingRepair])
    assert.equal(diagnose(reports).findings[0]?.cause, damage);
  // The others may not have heard yet that the member has healed.
  assert.deepEqual(outline(threeReports({ sees: { n2: { damage } } }, { n2: { sees: {} } })), [
    'well',
    1,
  ]);
});

test('the doctor reports members that run different versions', () => {
  const { findings } = diagnose(threeReports({ sees: { n3: { version: '0.9.0' } } }));
  assert.deepEqual(
    findings.map(({ what, cause }) => [what, cause]),
    [['The members run different versions', 'n1 and n2 run 0.4.0; n3 runs 0.9.0']],
  );
});

test('the doctor shows membership changes until they complete', () => {
  const added = { ...unreachable, isVoter: false, listed: listing(3, { name: '', ID: 0xabn }) };
  const two = ['n1', 'n2'].map((node) => reportOf(node, { sees: { n3: added } }));
  assert.deepEqual(outline(two), ['attention', 0, 'ab was added, but has not started']);
  assert.deepEqual(outline(threeReports({ sees: { n3: { isVoter: false } } })), [
    'well',
    0,
    'n3 is a learner',
  ]);
  const leaving = { isVoter: false, isOutgoing: true, listed: listing(3, { pending: 'removal' }) };
  const joint = threeReports({
    sees: { n1: { isOutgoing: true }, n2: { isOutgoing: true }, n3: leaving },
  });
  assert.deepEqual(outline(joint), ['attention', 0, 'The removal of n3 is pending']);
  assert.deepEqual(outline(threeReports({}, { n2: { isDrained: true } })), [
    'attention',
    1,
    'n2 serves no clients',
  ]);
});

test("the doctor lists members' warnings, but warnings caused by clients do not make the cluster unhealthy", () => {
  assert.deepEqual(outline(threeReports({ problems: [problem('certificate')] })), [
    'attention',
    1,
    'n1, n2 and n3: a certificate fault',
  ]);
  assert.deepEqual(outline(threeReports({}, { n2: { problems: [problem('slow-request')] } })), [
    'well',
    1,
    'n2: a slow-request fault',
  ]);
});

test('the doctor names the certificate that expires first', () => {
  const reports = threeReports({ certificateEnd: 2e9 }, { n2: { certificateEnd: 1.9e9 } });
  assert.deepEqual(diagnose(reports).facts, [
    'The state takes 1.0 kB, 0 % of the quota of 1.0 MB.',
    'The history has 49 revisions, and was never compacted.',
    'The certificate that expires first belongs to n2, and is valid until 2030-03-17.',
  ]);
});
