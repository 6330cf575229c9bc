/** `raftwright ctl doctor` with members as processes. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatResult, resultOf } from '../../../src/store/cli/ctl/doctor.ts';
import { run } from '../../support/process.ts';
import { deepTest } from '../../support/tiers.ts';
import { listing, threeReports, unreachable } from '../server/doctor/reports.ts';
import { earlierVersion, releases } from '../server/earlier-version.ts';
import { Members, post, program } from '../server/members.ts';

const ctl = (endpoints: string, ...args: readonly string[]): ReturnType<typeof run> =>
  run(program, ['ctl', ...args, '--endpoints', endpoints, '--command-timeout', '1000']);

/**
 * Reruns `ctl doctor` until its output matches, because a slow host can cause extra warnings. Returns the exit status.
 */
async function untilDoctorShows(
  pattern: RegExp,
  endpoints: string,
  ...flags: readonly string[]
): Promise<number | null> {
  for (;;) {
    const { status, stdout, stderr } = await ctl(endpoints, 'doctor', ...flags);
    assert.equal(stderr, '');
    if (pattern.test(stdout)) return status;
  }
}

/** Disables fsync, so that a slow disk cannot make the cluster unhealthy. */
const noFsync = ['--unsafe-no-fsync'];

test('ctl doctor updates its verdict and exit status as members of a cluster with auth fail', async () => {
  const members = await Members.start(3, noFsync);
  const { endpoints, ports } = members;
  assert.equal(await untilDoctorShows(/^The cluster is healthy\./, `127.0.0.1:${ports[0]}`), 0);
  assert.equal(((await post(ports[1], 'maintenance/doctor', {})).body['members'] as []).length, 3);

  await post(ports[0], 'auth/user/add', { name: 'root', password: 'pw' });
  await post(ports[0], 'auth/role/add', { name: 'root' });
  await post(ports[0], 'auth/user/grant', { user: 'root', role: 'root' });
  await post(ports[0], 'auth/enable', {});
  assert.equal(await untilDoctorShows(/specify --user/, endpoints), 3);

  const root = ['--user', 'root:pw'];
  await members.kill(0);
  assert.equal(
    await untilDoctorShows(/^The cluster works.*\nn0 +unreachable/s, endpoints, ...root),
    1,
  );
  await members.kill(1);
  assert.equal(await untilDoctorShows(/There is no quorum/, endpoints, ...root), 2);
  const json = JSON.parse((await ctl(endpoints, 'doctor', '--json', ...root)).stdout);
  assert.deepEqual([json.verdict, json.spareVoters], ['broken', -1]);
  await members.kill(2);
  assert.equal(await untilDoctorShows(/No member responds/, endpoints, ...root), 2);
});

deepTest(
  'ctl doctor reports an endpoint of another cluster and excludes it from the diagnosis',
  async () => {
    const [ours, other] = await Promise.all([Members.start(3, noFsync), Members.start(1)]);
    const pattern = new RegExp(`3 of 3 voters.*${other.endpoints} belongs to another cluster`, 's');
    assert.equal(await untilDoctorShows(pattern, `${other.endpoints},${ours.endpoints}`), 1);
  },
);

deepTest(
  'ctl doctor falls back to the Status RPC for a server without the doctor RPC',
  async () => {
    const earlier = await earlierVersion(releases['0.2.0']);
    const members = await Members.start(3, [], earlier);
    const first = `127.0.0.1:${members.ports[0]}`;
    assert.equal(await untilDoctorShows(/3 of 3 voters.*only partly checked/s, first), 0);
  },
);

test('ctl doctor does not report a failing endpoint separately if the member at that endpoint is reported as down', () => {
  const failures = ['h3:2379', 'typo:2379'].map(
    (endpoint) => ({ endpoint, kind: 'silent', reason: '' }) as const,
  );
  const reports = threeReports({ sees: { n3: unreachable } }).slice(0, 2);
  assert.deepEqual(
    resultOf({ reports, failures, foreignEndpoints: [] }).findings.map(({ what }) => what),
    ['n3 is unreachable', 'The endpoint typo:2379 does not respond'],
  );
});

test('ctl doctor wraps its output to the terminal width and escapes control characters', () => {
  const n3 = { ...unreachable, listed: listing(3, { name: '\x1b[2J\nn3' }) };
  const reports = threeReports({ sees: { n3 } }).slice(0, 2);
  const lines = formatResult(resultOf({ reports, failures: [], foreignEndpoints: [] }), 80).split(
    '\n',
  );
  assert.ok(lines.includes('ATTENTION  \\u001b[2J\\nn3 is unreachable'));
  assert.deepEqual(
    lines.filter((line) => line.length > 80 || /\p{Cc}/u.test(line)),
    [],
  );
});
