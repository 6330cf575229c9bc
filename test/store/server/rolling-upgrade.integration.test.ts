/** Upgrades a cluster from the previous release, one member at a time. Older releases are rejected. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { maxSupportedLevel } from '../../../src/store/server/config/version.ts';
import {
  assertSameKeys,
  base64,
  call,
  idsAt,
  levelAt,
  makeLeader,
  revisionOf,
  writeRound,
} from './compare-members.ts';
import { earlierVersion, oldestPeer, releases } from './earlier-version.ts';
import { Members, program } from './members.ts';
import { Writers } from './writers.ts';

const earlier = await earlierVersion(oldestPeer);
const manySnapshots = ['--snapshot-count', '5', '--keys-in-memory-bytes', '0'];

/** A member's database size, once it has applied all writes and collected its garbage. */
async function databaseSizeAt(port: number): Promise<unknown> {
  await call(port, 'kv/range', { key: base64('z') });
  await call(port, 'maintenance/defragment', {});
  return (await call(port, 'maintenance/status', {}))['dbSize'];
}

test('a rolling upgrade and a rollback lose no writes, and keep the cluster and member IDs', async () => {
  const members = await Members.start(3, ['--snapshot-count', '50'], earlier);
  const ids = await idsAt(members.ports);
  const writers = new Writers(members.ports);
  const steps = [
    [0, program],
    [1, program],
    [1, earlier],
    [1, program],
    [2, program],
  ] as const;
  for (const [at, next] of steps) {
    await writers.waitForWrites();
    await members.kill(at, 'SIGTERM');
    await writers.waitForWrites();
    members.program = next;
    await members.restart(at);
  }
  await writers.waitForWrites();
  await writers.stopAndVerify();
  assert.deepEqual(await idsAt(members.ports), ids);
});

test('no member diverges during a rolling upgrade, and all report the same database size afterwards', async () => {
  const members = await Members.start(3, manySnapshots, earlier);
  const { ports } = members;
  members.setFlags(1, '--keys-in-memory-bytes', '100000000');
  let round = 0;
  /** Restarts a member with the executable `next`, after enough missed writes that it needs a snapshot. */
  const restart = async (at: number, next: string): Promise<void> => {
    await members.kill(at);
    await writeRound(ports[(at + 1) % 3], round++);
    members.program = next;
    await members.restart(at);
    await writeRound(ports[at], round++);
    await assertSameKeys(ports);
  };
  await writeRound(ports[0], round++);
  await restart(0, program);
  await restart(1, program);
  // The earlier release reads a snapshot of this version.
  await restart(2, earlier);
  await restart(2, program);

  const deleted = await call(ports[0], 'kv/deleterange', { key: base64('large') });
  await call(ports[0], 'kv/compaction', { revision: revisionOf(deleted) });
  const size = String(100 * round * (6 + 40));
  assert.deepEqual(await Promise.all(ports.map(databaseSizeAt)), [size, size, size]);
});

test('a cluster that 0.7.0 has left at feature level 0, because a member has never started, continues with mixed versions', async () => {
  const members = await Members.unstarted(5, manySnapshots);
  const running = members.ports.slice(0, 4);
  const [first, second] = running;
  members.program = await earlierVersion(releases['0.7.0']);
  await Promise.all(running.map((_, at) => members.restart(at)));
  await writeRound(first, 0);
  assert.equal(await levelAt(first), 0);

  await Promise.all(running.map((_, at) => members.kill(at)));
  const restart = (executable: string, at: number): Promise<void> => {
    members.program = executable;
    return members.restart(at);
  };
  await Promise.all([program, program, earlier, earlier].map(restart));
  await makeLeader(running);
  const writers = new Writers(running.slice(1, 2));
  // Round 1 would delete keys of the writers.
  await writeRound(second, 2);
  await writeRound(second, 3);
  await writers.stopAndVerify();
  await assertSameKeys(running);

  // The leader raises the level without the absent member.
  while ((await levelAt(second)) !== maxSupportedLevel);
  await writeRound(first, 4);
  members.program = earlier;
  await members.restart(4);
  await assertSameKeys(members.ports);
  assert.equal(new Set(await Promise.all(members.ports.map(databaseSizeAt))).size, 1);
});

for (const version of ['0.2.0', '0.3.0', '0.6.0', '0.7.0'] as const) {
  test(`this version and members of ${version} both log how to upgrade, and the old majority keeps serving`, async () => {
    const tooOld = await earlierVersion(releases[version]);
    const members = await Members.start(3, [], tooOld);
    await members.kill(0, 'SIGTERM');
    members.program = program;
    const advice =
      /version 0\.7\.0 or older.*upgrade all nodes to 0\.8\.0 first, .* or stop all nodes/;
    await members.restart(0, advice);
    await members.untilLogged(1, advice);
    await writeRound(members.ports[1], 0);
    assert.doesNotMatch(members.logOf(0), /ready to serve client requests/);
    // The rejected upgrade can be undone.
    await members.kill(0, 'SIGTERM');
    members.program = tooOld;
    await members.restart(0);
    await assertSameKeys(members.ports);
  });
}

test('a new member whose version is too old logs that, and does not become a voter', async () => {
  const members = await Members.start(1);
  members.program = await earlierVersion(releases['0.7.0']);
  await members.add(/upgrade all nodes to 0\.8\.0 first/);
  // If the old member had become a voter, the cluster would lack a quorum for these writes.
  const writers = new Writers(members.ports.slice(0, 1));
  await writers.waitForWrites();
  await members.kill(1);
  members.program = program;
  await members.restart(1);
  await writers.stopAndVerify();
});
