/** Upgrades a cluster from an earlier release, one member at a time, while clients write. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { earlierVersion, releases } from './earlier-version.ts';
import { Members, post, program } from './members.ts';

const base64 = (value: string): string => Buffer.from(value).toString('base64');

type Body = { readonly [name: string]: unknown };

/** Sends a request to a member, retrying until it succeeds. */
async function call(port: number | undefined, path: string, request: object): Promise<Body> {
  for (;;) {
    const { status, body } = await post(port, path, request);
    if (status === 200 || /compacted/.test(String(body['message']))) return body;
    assert.match(String(body['message']), /timed out|no leader|leader changed|deadline/, path);
  }
}

/**
 * Writes data whose size the two versions calculate differently: small keys, a deferred deletion, and a value that is
 * never visible to reads.
 */
async function write(port: number | undefined, round: number): Promise<void> {
  for (let from = 0; from < 1500; from += 100) {
    const keys = Array.from({ length: 100 }, (_, at) => base64(`${round}/${1000 + from + at}`));
    await call(port, 'kv/txn', { success: keys.map((key) => ({ requestPut: { key } })) });
  }
  const range = { key: base64(`${round}/1100`), rangeEnd: base64(`${round}0`) };
  const { header } = await call(port, 'kv/deleterange', range);
  const requestPut = { key: base64('z'), value: base64('v'.repeat(5000)) };
  const requestDeleteRange = { key: base64('z'), rangeEnd: base64('\0') };
  await call(port, 'kv/txn', { success: [{ requestPut }, { requestDeleteRange }] });
  if (round % 2 === 1)
    await call(port, 'kv/compaction', { revision: (header as Body)['revision'] });
}

/** Returns a field of each member's response, once the member has applied all writes. */
function fieldOfEachMember(members: Members, path: string, field: string): Promise<unknown[]> {
  const readField = async (port: number): Promise<unknown> => {
    await call(port, 'kv/range', { key: base64('z') });
    await call(port, 'maintenance/defragment', {});
    return (await call(port, path, {}))[field];
  };
  return Promise.all(members.ports.map(readField));
}

for (const version of ['0.3.0', '0.5.0', '0.7.0'] as const) {
  test(`no member diverges during a rolling upgrade from ${version}, and all report the same database size afterwards`, async () => {
    const earlier = await earlierVersion(releases[version]);
    const flags = ['--snapshot-count', '5', '--keys-in-memory-bytes', '0'];
    const members = await Members.start(3, flags, earlier);
    members.setFlags(1, '--keys-in-memory-bytes', '100000000');
    let round = 0;
    /** Restarts a member with the executable `next`, after enough missed writes that it needs a snapshot. */
    const restart = async (at: number, next: string): Promise<void> => {
      await members.kill(at);
      await write(members.ports[(at + 1) % 3], round++);
      members.program = next;
      await members.restart(at);
      await write(members.ports[at], round++);
      assert.equal(new Set(await fieldOfEachMember(members, 'maintenance/hashkv', 'hash')).size, 1);
    };
    await write(members.ports[0], round++);
    await restart(0, program);
    await restart(1, program);
    // The earlier release reads a snapshot of this version.
    await restart(2, earlier);
    await restart(2, program);

    const { header } = await call(members.ports[0], 'kv/deleterange', { key: base64('0/1000') });
    await call(members.ports[0], 'kv/compaction', { revision: (header as Body)['revision'] });
    const size = String((100 * round - 1) * (6 + 40));
    assert.deepEqual(await fieldOfEachMember(members, 'maintenance/status', 'dbSize'), [
      size,
      size,
      size,
    ]);
  });
}

test('while some members run 0.4.0, lease TTL responses carry a revision, and peer URLs with an IPv6 zone are rejected', async () => {
  const earlier = await earlierVersion(releases['0.4.0']);
  const members = await Members.start(3, [], earlier);
  await members.kill(0);
  const { ID } = await call(members.ports[1], 'lease/grant', { TTL: 600 });
  members.program = program;
  await members.restart(0);
  const revisionOf = ({ header }: Body): unknown => (header as Body)['revision'];
  const written = await call(members.ports[0], 'kv/put', { key: base64('k'), lease: ID });
  const time = await call(members.ports[0], 'lease/timetolive', { ID });
  assert.deepEqual([time['grantedTTL'], revisionOf(time)], ['600', revisionOf(written)]);

  const added = { peerURLs: ['http://[fe80::1%25lo]:2380'], isLearner: true };
  const { body } = await post(members.ports[0], 'cluster/member/add', added);
  assert.equal(body['message'], 'etcdserver: not capable');
});
