/** All peer messages, exchanged between this version and the previous release. */

import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { test } from 'node:test';
import { assertSameKeys, type Body, base64, call, makeLeader } from './compare-members.ts';
import { earlierVersion, oldestPeer } from './earlier-version.ts';
import { Members, post, program } from './members.ts';

const earlier = await earlierVersion(oldestPeer);

/** Reads a member's metric, summed over all its series. */
async function metric(port: number | undefined, name: string): Promise<number> {
  const page = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  const lines = page.split('\n').filter((line) => line.startsWith(name));
  return lines.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
}

/** Sends commands of each kind to a follower, which forwards them to the leader. */
async function sendAllCommandKinds([port, other]: readonly number[]): Promise<void> {
  const put = { key: base64('a'), value: base64('b') };
  await call(port, 'kv/put', put);
  await call(port, 'kv/txn', { success: [{ requestPut: put }] });
  const { ID } = await call(port, 'lease/grant', { TTL: 100 });
  await call(port, 'kv/put', { ...put, lease: ID });
  await call(port, 'lease/keepalive', { ID });
  assert.equal((await call(port, 'lease/timetolive', { ID }))['grantedTTL'], '100');
  await call(port, 'lease/revoke', { ID });
  await call(port, 'kv/deleterange', { key: base64('a') });
  await call(port, 'kv/compaction', { revision: 3 });
  await call(port, 'auth/user/add', { name: 'root', password: 'secret' });
  await call(port, 'auth/role/add', { name: 'root' });
  await call(port, 'auth/user/grant', { user: 'root', role: 'root' });
  await call(port, 'auth/enable', {});
  const login = { name: 'root', password: 'secret' };
  const token = String((await call(port, 'auth/authenticate', login))['token']);
  await call(port, 'kv/put', put, token);
  // Members replicate auth tokens.
  while ((await post(other, 'kv/put', put, token)).status !== 200);
  await call(port, 'auth/disable', {}, token);
}

/** Bootstraps a cluster in which the first member leads, and runs another version than the other two. */
async function startMixed(
  leader: string,
  follower: string,
  flags: readonly string[],
): Promise<Members> {
  const members = await Members.unstarted(3, flags);
  const start = (executable: string, at: number): Promise<void> => {
    members.program = executable;
    return members.restart(at);
  };
  await Promise.all([leader, follower, follower].map(start));
  await makeLeader(members.ports);
  return members;
}

for (const [name, leader, follower] of [
  ['the previous release', earlier, program],
  ['this version', program, earlier],
] as const) {
  test(`members of two versions bootstrap a cluster and interoperate, led by ${name}`, async () => {
    const members = await startMixed(leader, follower, ['--snapshot-count', '50']);
    const [, ...others] = members.ports;
    await sendAllCommandKinds(others);

    await members.kill(2);
    const running = members.ports.slice(0, 2);
    // Either running member may be leader, so both must compact their logs before the third is sure to need a snapshot.
    const metricOfBoth = (name: string): Promise<number[]> =>
      Promise.all(running.map((port) => metric(port, name)));
    const next = Math.max(...(await metricOfBoth('raft_last_log_index'))) + 1;
    while (Math.min(...(await metricOfBoth('raft_first_log_index'))) <= next) {
      await call(others[0], 'kv/put', { key: base64('c'), value: base64('d') });
    }
    // The snapshot should come from the other version.
    await makeLeader(running);
    await members.restart(2);
    await call(others[1], 'kv/range', { key: base64('c') });
    assert.ok((await metric(others[1], 'raft_snapshots_installed_total{result="installed"}')) > 0);

    await members.add();
    await assertSameKeys(members.ports);
  });

  test(`a wiped member of the other version rejoins as a voter, led by ${name}`, async () => {
    const members = await startMixed(leader, follower, ['--rejoin']);
    const [port] = members.ports;
    await call(port, 'kv/put', { key: base64('a'), value: base64('b') });
    await members.kill(2);
    rmSync(members.dataOf(2), { recursive: true });
    await members.restart(2, /has replaced its previous incarnation/);
    const voterCount = async (): Promise<number> => {
      const listed = (await call(port, 'cluster/member/list', {}))['members'] as Body[];
      return listed.filter(({ isLearner }) => !isLearner).length;
    };
    while ((await voterCount()) < 3);
    await assertSameKeys(members.ports);
  });
}
