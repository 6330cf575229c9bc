/** Stops a cluster of each release, and starts this version on its data directories. */

import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { test } from 'node:test';
import { maxSupportedLevel } from '../../../src/store/server/config/version.ts';
import {
  assertSameKeys,
  type Body,
  base64,
  call,
  idsAt,
  keysAt,
  levelAt,
  revisionOf,
  writeRound,
} from './compare-members.ts';
import { earlierVersion, releases } from './earlier-version.ts';
import { Members, post, program } from './members.ts';

async function logIn(port: number | undefined, name: string): Promise<string> {
  return String((await call(port, 'auth/authenticate', { name, password: 'secret' }))['token']);
}

/** Creates a lease with two keys, the user `root`, and the user `reader` with one permission. */
async function createLeaseAndUsers(port: number | undefined): Promise<void> {
  await call(port, 'lease/grant', { ID: 7, TTL: 3600 });
  for (const [key, bytes] of [
    ['leased/large', 5000],
    ['leased/small', 5],
  ] as const)
    await call(port, 'kv/put', { key: base64(key), value: base64('v'.repeat(bytes)), lease: 7 });
  for (const name of ['root', 'reader']) {
    await call(port, 'auth/user/add', { name, password: 'secret' });
    await call(port, 'auth/role/add', { name });
    await call(port, 'auth/user/grant', { user: name, role: name });
  }
  const perm = { permType: 'READ', key: base64('large') };
  await call(port, 'auth/role/grant', { name: 'reader', perm });
}

/** Everything that a client can read from a member. @param revision an earlier revision that is not compacted */
async function contentsAt(port: number, revision: unknown) {
  const token = await logIn(port, 'root');
  const read = (path: string, request: object): Promise<Body> => call(port, path, request, token);
  const { grantedTTL, keys } = await read('lease/timetolive', { ID: 7, keys: true });
  const { members } = await read('cluster/member/list', {});
  return {
    latest: await keysAt(port, 0, token),
    earlier: await keysAt(port, revision, token),
    leases: (await read('lease/leases', {}))['leases'],
    lease: [grantedTTL, (keys as string[]).toSorted()],
    users: (await read('auth/user/list', {}))['users'],
    roles: (await read('auth/user/get', { name: 'reader' }))['roles'],
    permissions: (await read('auth/role/get', { role: 'reader' }))['perm'],
    members: (members as Body[]).map(({ name, peerURLs }) => `${name} ${peerURLs}`).sort(),
    ids: await idsAt([port], token),
  };
}

/** Kills all members, and starts this version on their directories. */
async function restartAll(members: Members): Promise<void> {
  await Promise.all(members.ports.map((_, at) => members.kill(at)));
  members.program = program;
  await Promise.all(members.ports.map((_, at) => members.restart(at)));
}

// Release 0.1.0 has no store.
for (const [version, commit] of Object.entries(releases).slice(1)) {
  test(`a stopped cluster of ${version} starts with the same keys, history, leases, users and IDs`, async () => {
    const members = await Members.start(3, [], await earlierVersion(commit));
    const { ports } = members;
    // The members start from SSTables with a recent snapshot, from an older snapshot, and from the log alone.
    members.setFlags(0, '--snapshot-count', '5', '--keys-in-memory-bytes', '0');
    members.setFlags(1, '--snapshot-count', '50');
    for (const at of [0, 1]) {
      await members.kill(at, 'SIGTERM');
      await members.restart(at);
    }
    await createLeaseAndUsers(ports[0]);
    for (const round of [0, 1]) await writeRound(ports[round], round);
    const revision = revisionOf(await call(ports[2], 'kv/range', { key: base64('z') }));
    await writeRound(ports[2], 2);
    await call(ports[0], 'auth/enable', {});
    const readAll = () => Promise.all(ports.map((port) => contentsAt(port, revision)));
    const before = await readAll();
    for (const { latest } of before) assert.equal((latest['kvs'] as unknown[]).length, 303);

    await restartAll(members);
    assert.deepEqual(await readAll(), before);
    const token = await logIn(ports[0], 'reader');
    const request = { key: base64('large') };
    await call(ports[0], 'kv/range', request, token);
    const { body } = await post(ports[0], 'kv/put', request, token);
    assert.match(String(body['message']), /permission denied/);

    await call(ports[0], 'auth/disable', {}, await logIn(ports[0], 'root'));
    for (const port of ports) while ((await post(port, 'kv/range', request)).status !== 200);
    await call(ports[1], 'lease/revoke', { ID: 7 });
    await writeRound(ports[2], 3);
    await assertSameKeys(ports);
    while ((await levelAt(ports[0])) !== maxSupportedLevel);
    // The cluster has an identity, so a member that has lost its data is rejected.
    for (const at of [0, 1, 2]) await members.untilLogged(at, /is admitted to its cluster/);
    await members.kill(2);
    rmSync(members.dataOf(2), { recursive: true });
    assert.match(await members.startExpectingFailure(2), /n2 has been a member of/);
  });
}

test('a stopped cluster of 0.2.0 starts even if it lists a member with the wrong scheme, which that member corrects', async () => {
  const flags = ['--snapshot-count', '5'];
  const members = await Members.start(3, flags, await earlierVersion(releases['0.2.0']));
  const [port] = members.ports;
  const listed = async (): Promise<Body | undefined> => {
    const all = (await call(port, 'cluster/member/list', {}))['members'] as Body[];
    return all.find(({ name }) => name === 'n2');
  };
  const peerURLs = [members.peerUrlOf(2).replace('http', 'https')];
  await call(port, 'cluster/member/update', { ID: (await listed())?.['ID'], peerURLs });
  await writeRound(port, 0);
  await restartAll(members);
  for (const at of [0, 1, 2]) await members.untilLogged(at, /is admitted to its cluster/);
  while (String((await listed())?.['peerURLs']) !== members.peerUrlOf(2));
  await assertSameKeys(members.ports);
});
