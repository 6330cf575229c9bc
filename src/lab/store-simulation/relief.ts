/** What an operator does about a full disk. */

import { putRequest } from '../../store/api/kv.ts';
import type { Client } from './client.ts';
import type { Cluster } from './cluster.ts';
import type { Machine } from './machine.ts';
import { compaction, deletion, put, revocation } from './operations.ts';
import { allKeys } from './workload.ts';
import type { World } from './world.ts';

/** How long a member stays behind before the operator acts, in milliseconds. */
const patienceMs = 5000;

const statusOf = ({ life }: Machine) => life?.member?.replica.status();

/** The machines whose reserve is smaller than any member's snapshot file. Only results make that file so large. */
function tooSmallForResults(machines: readonly Machine[]): Machine[] {
  const snapshots = machines
    .flatMap(({ volume }) => [...volume.log.files])
    .filter(([name]) => name.endsWith('.snapshot'));
  return machines.filter(({ volume }) =>
    snapshots.some(([, { length }]) => length > volume.capacityBytes / 8),
  );
}

/**
 * A member that was away may have no room for what it has missed. It must catch up once the keys are deleted. Disks get
 * more space only in the cases that docs/store/disk-space.md names as limits.
 */
export async function keepRelieving(
  world: World,
  { machines }: Cluster,
  clearAt: (machine: Machine) => Promise<boolean>,
): Promise<never> {
  const most = (index: 'lastIndex' | 'commitIndex'): number =>
    Math.max(...machines.map((machine) => statusOf(machine)?.[index] ?? 0));
  // The report outlasts the lack.
  const isStuck = (machine: Machine): boolean =>
    (machine.lackingMs ?? 0) >= patienceMs &&
    (statusOf(machine)?.lastIndex ?? 0) < most('lastIndex');
  const enlarge = (some: readonly Machine[], reason: string): void => {
    for (const { name, volume } of some) {
      world.tell(`the disk of ${name} is enlarged, because ${reason}`);
      volume.capacityBytes *= 2;
    }
  };
  const failedSnapshots = (): number =>
    world.reached.get('results beyond the reserve fail a snapshot') ?? 0;
  for (;;) {
    const failedBefore = failedSnapshots();
    await world.sleep(patienceMs);
    if (!machines.some(isStuck)) continue;
    world.reach('a member stays behind until keys are deleted');
    const committed = most('commitIndex');
    const other = machines.find((machine) => machine.life?.isReady && !isStuck(machine));
    if (other !== undefined) await clearAt(other);
    if (most('commitIndex') === committed && most('lastIndex') > committed)
      enlarge(machines.filter(isStuck), 'no majority has room');
    else if (machines.some(isStuck)) {
      const hasFailed = failedSnapshots() > failedBefore;
      enlarge(
        hasFailed ? machines : tooSmallForResults(machines),
        'a snapshot keeps a large result',
      );
    }
  }
}

/** Deletes all keys, and compacts. Resolves to whether both have succeeded. */
export async function clear(root: Client): Promise<boolean> {
  const { answer } = await root.write(deletion({ ...allKeys, prevKv: false }));
  // On a full disk, a compaction may have to come first.
  const { error } = await root.write(compaction(root.scene.ledger.model.state.revision, false));
  return answer !== undefined && (error === undefined || /compacted/.test(error.message));
}

export async function clearWithLeases(root: Client): Promise<boolean> {
  const { model } = root.scene.ledger;
  for (const id of model.state.leases.keys()) await root.write(revocation(id));
  return (await clear(root)) && model.state.leases.size === 0;
}

/** The compacted revision keeps its tombstones. After the put, the next compaction can drop them. */
export async function clearAndPut(root: Client): Promise<boolean> {
  const isCleared = await clearWithLeases(root);
  await root.write(put(putRequest.create({ key: 'relief' })));
  return isCleared;
}
