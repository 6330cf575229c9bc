import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  parseReport,
  type ReportsOptions,
  SpaceReports,
  verdicts,
} from '../../../../src/store/server/space/reports.ts';

const reportOf = (putBytes: number) => ({
  putBytes,
  deletionBytes: putBytes + 50,
  copyBytes: 20,
  reserveBytes: 100,
  isFreeing: false,
  appliedIndex: 9,
});

/** Member a's view of the free disk space of voters a, b and c. Voters missing from `freeBytesByNode` have plenty. */
function reportsOf(
  freeBytesByNode: Record<string, number>,
  connectedMs: Record<string, number | null> = {},
) {
  const membership = { voters: ['a', 'b', 'c'], outgoing: [], learners: ['d'] };
  const replica = { leader: 'a', status: () => ({ membership, lastIndex: 9, leaderCommit: 9 }) };
  const reports = new SpaceReports({
    member: { node: 'a', replica, thresholds: { reserveBytes: 200 } },
    guard: { connectedMs: (node: string) => (node in connectedMs ? connectedMs[node] : 9000) },
    clock: { now: () => 0 },
  } as unknown as ReportsOptions);
  for (const [node, freeBytes] of Object.entries(freeBytesByNode))
    reports.note(node, reportOf(freeBytes));
  const put = (bytes = 10, call = { isOver: false }): number =>
    reports.ask({ bytes, rangeBytes: 0 }, true, call);
  return { reports, replica, put };
}

test('puts are accepted only if a quorum of running voters has enough disk space', () => {
  assert.ok(reportsOf({ c: -1, d: -1 }).reports.hasAmpleSpace);
  assert.equal(reportsOf({ b: 5, c: -1 }).put(), verdicts.pass);
  assert.equal(reportsOf({ b: -1, c: -1 }).put(), verdicts.refuse);
  assert.equal(reportsOf({ c: -1 }, { b: null }).put(), verdicts.refuse);
});

test('a newly connected voter is not assumed to have disk space before its first report', () => {
  assert.equal(reportsOf({ c: -1 }, { b: 10 }).put(), verdicts.wait);
});

test('a lagging voter makes up for a voter without space for puts only once it has applied as much', () => {
  const { reports, put } = reportsOf({ c: -1 });
  reports.note('b', { ...reportOf(500), appliedIndex: 8 });
  assert.equal(put(), verdicts.wait);
  assert.equal(reports.ask({ bytes: 10, rangeBytes: 0 }, false, { isOver: true }), verdicts.pass);
  reports.note('b', reportOf(500));
  assert.equal(put(), verdicts.pass);
});

test('disk space reserved for a write is released by the first free space report after the write completes', () => {
  const { reports, put } = reportsOf({ a: 100 });
  const call = { isOver: false };
  assert.equal(put(100, call), verdicts.pass);
  reports.note('a', reportOf(100));
  call.isOver = true;
  assert.equal(put(), verdicts.wait);
  reports.note('a', reportOf(100));
  assert.equal(put(), verdicts.pass);
});

test('disk space reserved for a range deletion is released only when the reporting member has applied it', () => {
  const { reports } = reportsOf({ a: -20 });
  const remove = (call = { isOver: false }): number =>
    reports.ask({ bytes: 0, rangeBytes: 20 }, false, call);
  assert.equal(remove({ isOver: true }), verdicts.pass);
  reports.note('a', { ...reportOf(-20), appliedIndex: 8 });
  assert.equal(remove(), verdicts.wait);
  reports.note('a', { ...reportOf(-20), appliedIndex: 9 });
  assert.equal(remove(), verdicts.pass);
});

test('a leader transfers leadership only to voters with much more disk space, and writes wait for the transfer', () => {
  assert.deepEqual(reportsOf({ a: -1, b: 5, c: 5 }).reports.successors, []);
  assert.deepEqual(reportsOf({ a: -999, b: -99, c: -99 }).reports.successors, []);
  assert.equal(reportsOf({ a: 5 }).put(99), verdicts.wait);
  const { reports, replica, put } = reportsOf({ a: -99, b: 500 });
  assert.deepEqual([reports.successors, put()], [['b', 'c'], verdicts.wait]);
  replica.leader = 'b';
  assert.deepEqual([reports.successors, put()], [[], verdicts.pass]);
});

test('a free space report is parsed, and a malformed one is ignored', () => {
  const report =
    '{"putBytes":1,"deletionBytes":51,"copyBytes":20,"reserveBytes":100,"isFreeing":false,"appliedIndex":9}';
  const parsed = [report, '', '4000', 'room 7', '{}'].map((text) => parseReport(Buffer.from(text)));
  assert.deepEqual(parsed, [reportOf(1), null, undefined, undefined, undefined]);
});
