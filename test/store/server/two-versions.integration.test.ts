/** All peer messages, exchanged between this version and 0.2.0. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { earlierVersion } from './earlier-version.ts';
import { Members, post, program } from './members.ts';

const base64 = (value: string): string => Buffer.from(value).toString('base64');

/** Sends a request to a member, retrying until it succeeds. */
async function call(
  port: number | undefined,
  path: string,
  request: object,
  token?: string,
): Promise<{ readonly [name: string]: unknown }> {
  for (;;) {
    const { status, body } = await post(port, path, request, token);
    // An "already exists" error counts as success, because an earlier attempt at this request may have been applied.
    if (status === 200 || /already/.test(String(body['message']))) return body;
    const transient = /timed out|no leader|leader changed|deadline|future revision/;
    assert.match(String(body['message']), transient, path);
  }
}

/** Makes the first of these running members the leader. */
async function makeLeader(ports: readonly number[]): Promise<void> {
  for (;;) {
    const { body } = await post(ports[0], 'maintenance/status', {});
    const { member_id: targetID } = body['header'] as { member_id: string };
    if (body['leader'] === targetID) return;
    for (const port of ports) {
      await post(port, 'maintenance/transfer-leadership', { targetID });
    }
  }
}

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

for (const isEarlierLeader of [true, false]) {
  const leader = isEarlierLeader ? 'the earlier version' : 'this version';
  test(`members of two versions interoperate, led by ${leader}`, async () => {
    const earlier = await earlierVersion();
    const members = await Members.start(3, ['--snapshot-count', '50'], earlier);
    members.program = program;
    for (const at of isEarlierLeader ? [1, 2] : [0]) {
      await members.kill(at, 'SIGTERM');
      await members.restart(at);
    }
    const [first, ...others] = members.ports;
    await makeLeader(members.ports);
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
    members.program = isEarlierLeader ? program : earlier;
    await members.restart(2);
    await call(others[1], 'kv/range', { key: base64('c') });
    assert.ok((await metric(others[1], 'raft_snapshots_installed_total{result="installed"}')) > 0);

    await members.add();
    const { body } = await post(first, 'maintenance/hashkv', {});
    for (const port of members.ports) {
      const request = { revision: body['hash_revision'] };
      // Compare as strings, because the earlier version encodes the hash as a JSON string.
      const { hash } = await call(port, 'maintenance/hashkv', request);
      assert.equal(String(hash), String(body['hash']));
    }
  });
}
