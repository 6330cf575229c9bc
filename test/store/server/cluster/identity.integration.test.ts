/** What happens to real members when directories and addresses are lost, copied and reused. */

import assert from 'node:assert/strict';
import { cpSync, renameSync, rmSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { listenLocally } from '../../../cluster/transport/tcp-helpers.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { Members, post } from '../members.ts';
import { headerAt, keysAt, listMembers, put, untilVoters } from '../operator.ts';

const isData = (path: string): boolean => !path.includes('lock-');
const listeningLine = /serving client traffic/;

test('two clusters stay intact when one reuses a peer address of the other', async (t) => {
  const [a, b] = [await Members.start(3), await Members.start(3)];
  await put(a.ports[0], 'a');
  await a.kill(2);
  const portOf = (members: Members): number => Number(new URL(members.peerUrlOf(2)).port);
  const proxy = createServer((near) => {
    const far = connect(portOf(b), '127.0.0.1');
    near.pipe(far).pipe(near);
    for (const end of [near, far]) end.on('error', () => {}).on('close', () => near.destroy());
  });
  await listenLocally(proxy, portOf(a));
  t.after(() => void proxy.close());
  await b.untilLogged(2, /port was rejected.*n[01] belongs to the cluster \w+, and n2 to \w+/);
  await put(a.ports[0], 'a2');
  await put(b.ports[2], 'b');
  assert.deepEqual(await keysAt(b.ports[2]), ['b']);
  assert.deepEqual(await keysAt(a.ports[1]), ['a', 'a2']);
  const [headerA, headerB] = [await headerAt(a.ports[0]), await headerAt(b.ports[0])];
  assert.notEqual(headerA.cluster_id, headerB.cluster_id);
  assert.notEqual(headerA.member_id, headerB.member_id);
});

test('a member exits with advice if started on a stale copy of its data directory, and still starts on the original', async () => {
  const members = await Members.start(3);
  const [own, copy] = [members.dataOf(2), `${members.dataOf(2)}.copy`];
  await members.kill(2);
  cpSync(own, copy, { recursive: true, filter: isData });
  await members.restart(2);
  // With n1 down, n2 must acknowledge the write, so n0 can later detect that n2's copied directory lacks it.
  await members.kill(1);
  await put(members.ports[0], 'x');
  await members.kill(2, 'SIGTERM');
  renameSync(own, `${own}.right`);
  renameSync(copy, own);
  assert.match(
    await members.startExpectingFailure(2),
    /n2 runs on an older copy of its directory.*--rejoin/,
  );
  rmSync(own, { recursive: true });
  renameSync(`${own}.right`, own);
  await members.restart(2);
  assert.deepEqual(await keysAt(members.ports[2]), ['x']);
});

test('a wiped member rejoins by itself with a new ID, also at a new address', async () => {
  const members = await Members.start(3, ['--rejoin']);
  await put(members.ports[0], 'x');
  const before = await headerAt(members.ports[2]);
  await members.kill(2);
  rmSync(members.dataOf(2), { recursive: true });
  const url = `http://127.0.0.1:${(await freePorts(1))[0]}`;
  members.setFlags(2, '--listen-peer-urls', url, '--initial-advertise-peer-urls', url);
  await members.restart(2, /has replaced its previous incarnation/);
  await untilVoters(members.ports[0], 3);
  const after = await headerAt(members.ports[2]);
  assert.equal(after.cluster_id, before.cluster_id);
  assert.notEqual(after.member_id, before.member_id);
  const own = (await listMembers(members.ports[1])).find(({ name }) => name === 'n2');
  assert.deepEqual([own?.ID, own?.peerURLs], [after.member_id, [url]]);
  await members.kill(0);
  assert.deepEqual(await keysAt(members.ports[2]), ['x']);
});

test('a member that has lost cluster.json never reports another cluster ID', async () => {
  const members = await Members.start(3);
  await put(members.ports[0], 'x');
  const before = await headerAt(members.ports[2]);
  for (const at of [0, 1, 2]) await members.kill(at);
  rmSync(join(members.dataOf(2), 'cluster.json'));
  await members.restart(2, listeningLine);
  assert.equal((await headerAt(members.ports[2])).cluster_id, undefined);
  await Promise.all([members.restart(0), members.restart(1)]);
  assert.deepEqual(await keysAt(members.ports[2]), ['x']);
  const after = await headerAt(members.ports[2]);
  assert.deepEqual([after.cluster_id, after.member_id], [before.cluster_id, before.member_id]);
});

test('a wiped learner rejoins as a learner', async () => {
  const members = await Members.start(1, ['--strict-reconfig-check=false']);
  await put(members.ports[0], 'x');
  await members.add(undefined, true);
  await members.kill(1);
  rmSync(members.dataOf(1), { recursive: true });
  members.setFlags(1, '--rejoin');
  await members.restart(1, /has replaced its previous incarnation/);
  const listed = await listMembers(members.ports[0]);
  assert.deepEqual(
    listed.map(({ isLearner }) => isLearner === true),
    [false, true],
  );
});

test('a wiped initial member that has bootstrapped an empty cluster of its own can rejoin its original cluster', async () => {
  const members = await Members.start(1, ['--strict-reconfig-check=false']);
  await members.add();
  await members.add();
  await untilVoters(members.ports[0], 3);
  await put(members.ports[0], 'x');
  for (const at of [0, 1, 2]) await members.kill(at);
  rmSync(members.dataOf(0), { recursive: true });
  // No peer connects, so the member bootstraps its own cluster. It has accepted no write when the others return.
  await members.restart(0);
  await Promise.all([members.restart(1), members.restart(2)]);
  assert.match(await members.untilEnded(0), /n0 has been a member of this cluster.*--rejoin/);
  members.setFlags(0, '--rejoin');
  await members.restart(0, /has replaced its previous incarnation/);
  await untilVoters(members.ports[1], 3);
  assert.deepEqual(await keysAt(members.ports[0]), ['x']);
});

test('a member rejected for its empty data directory can join after it is added again', async () => {
  const members = await Members.start(3, ['--strict-reconfig-check=false']);
  for (const at of [0, 1, 2]) await members.kill(at);
  rmSync(members.dataOf(2), { recursive: true });
  await members.restart(2, listeningLine);
  assert.equal(
    (await headerAt(members.ports[2])).cluster_id,
    undefined,
    'the member must not have a cluster ID yet',
  );
  await Promise.all([members.restart(0), members.restart(1)]);
  assert.match(await members.untilEnded(2), /its directory is empty/);
  const [port, peerURLs] = [members.ports[0], [members.peerUrlOf(2)]];
  const find = async () => (await listMembers(port)).find((it) => it.peerURLs[0] === peerURLs[0]);
  for (let old = await find(); old; old = await find()) {
    await post(port, 'cluster/member/remove', { ID: old.ID });
  }
  while (!(await find())) await post(port, 'cluster/member/add', { peerURLs });
  // Its directory still holds the node ID that it guessed.
  await members.restart(2);
  await untilVoters(members.ports[0], 3);
});

test('members join and restart without --initial-cluster-token', async () => {
  const members = await Members.start(1, ['--initial-cluster-token', 'production']);
  await members.add();
  await untilVoters(members.ports[0], 2);
  for (const at of [0, 1]) await members.kill(at);
  members.setFlags(0, '--initial-cluster-token', 'etcd-cluster');
  await Promise.all([members.restart(0), members.restart(1)]);
  await put(members.ports[1], 'x');
});

for (const how of ['new', 'exchanged', 'new, and known only to later members']) {
  test(`the cluster recovers when all members restart at once with peer addresses that are ${how}`, async () => {
    const members = await Members.start(3);
    await put(members.ports[0], 'x');
    // Wait until each member has recorded its published address in members.json.
    for (const at of [0, 1, 2]) while (!members.hasPublished(at)) await setTimeout(20);
    const urls =
      how === 'exchanged'
        ? [1, 2, 0].map((at) => members.peerUrlOf(at))
        : (await freePorts(3)).map((port) => `http://127.0.0.1:${port}`);
    const all = urls.map((url, at) => `n${at}=${url}`);
    for (const [at, url] of urls.entries()) {
      await members.kill(at);
      const cluster = how.includes('later') ? all.slice(0, at + 1) : all;
      members.setFlags(at, '--listen-peer-urls', url, '--initial-cluster', cluster.join());
    }
    await Promise.all(urls.map((_, at) => members.restart(at, /published the new address/)));
    assert.deepEqual(
      (await listMembers(members.ports[0])).flatMap((it) => it.peerURLs).sort(),
      urls.toSorted(),
    );
    assert.deepEqual(await keysAt(members.ports[2]), ['x']);
  });
}
