/** Members of this version and of 0.2.0 in one cluster, as processes. */

import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { test } from 'node:test';
import { clusterVersion, maxSupportedLevel } from '../../../src/store/server/config/version.ts';
import { earlierLevel, earlierVersion } from './earlier-version.ts';
import { Members, post, program } from './members.ts';
import { Writers } from './writers.ts';

/** Whether all members report this cluster feature level. */
async function haveLevel({ ports }: Members, level: number): Promise<boolean> {
  const versions = ports.map(async (port) => {
    const response = await fetch(`http://127.0.0.1:${port}/version`);
    return ((await response.json()) as { etcdcluster: string }).etcdcluster;
  });
  return (await Promise.all(versions)).every((version) => version === clusterVersion(level));
}

/** The IDs of the cluster and of each member, as the members report them. */
function idsOf({ ports }: Members): Promise<unknown[]> {
  const idsAt = async (port: number): Promise<unknown> => {
    const { header } = (await post(port, 'maintenance/status', {})).body;
    const { cluster_id, member_id } = header as { readonly [name: string]: string };
    return [cluster_id, member_id];
  };
  return Promise.all(ports.map(idsAt));
}

/** Replaces one member by another version under load, as an operator does. */
async function switchVersion(
  members: Members,
  writers: Writers,
  at: number,
  version: string,
  logPattern?: RegExp,
): Promise<void> {
  await writers.waitForWrites();
  await members.kill(at, 'SIGTERM');
  await writers.waitForWrites();
  members.program = version;
  await members.restart(at, logPattern);
  await writers.waitForWrites();
}

test('a rolling upgrade loses no writes', async () => {
  const earlier = await earlierVersion();
  const members = await Members.start(3, ['--snapshot-count', '50'], earlier);
  const ids = await idsOf(members);
  const writers = new Writers(members.ports);
  await switchVersion(members, writers, 0, program);
  await switchVersion(members, writers, 1, program);
  // Roll one member back, and upgrade it again.
  await switchVersion(members, writers, 1, earlier);
  await switchVersion(members, writers, 1, program);
  assert.ok(await haveLevel(members, earlierLevel));
  await switchVersion(members, writers, 2, program);
  while (!(await haveLevel(members, maxSupportedLevel)));
  for (const at of [0, 1, 2]) await members.untilLogged(at, /is admitted to its cluster/);
  await writers.stopAndVerify();
  assert.deepEqual(await idsOf(members), ids, 'the cluster and member IDs are unchanged');
  // From now on, the earlier version is refused.
  await members.kill(2);
  members.program = earlier;
  await members.restart(2, /too old for the cluster|of an earlier version/);
  // A member that has lost its data is also rejected, even if it starts first.
  members.program = program;
  for (const at of [0, 1, 2]) await members.kill(at);
  rmSync(members.dataOf(2), { recursive: true });
  await members.restart(2, /serving client traffic/);
  await members.restart(1, /serving client traffic/);
  assert.match(await members.untilEnded(2), /n2 has been a member of the cluster/);
});

test('a new member whose version is too old for the cluster logs that, and does not become a voter', async () => {
  const members = await Members.start(1);
  while (!(await haveLevel(members, maxSupportedLevel)));
  members.program = await earlierVersion();
  await members.add(/too old for the cluster/);
  // If the old member had become a voter, the cluster would lack a quorum for these writes.
  const writers = new Writers(members.ports.slice(0, 1));
  await writers.waitForWrites();
  await members.kill(1);
  members.program = program;
  await members.restart(1);
  await writers.stopAndVerify();
});
