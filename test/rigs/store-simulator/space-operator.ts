/** Simulates an operator who handles a full disk by following only the advice in the members' messages. */

import { putRequest } from '../../../src/store/api/kv.ts';
import { attemptAt } from './attempt.ts';
import { type Client, isNoSpace, type RunContext } from './client.ts';
import type { Cluster } from './cluster.ts';
import type { Exemption } from './exemptions.ts';
import type { Machine } from './machine.ts';
import { compaction, deletion, put, revocation } from './operations.ts';
import { availableBytes } from './space-rules.ts';
import { allKeys } from './workload.ts';

/** How long a member reports a lack of space before the operator acts, in milliseconds. */
const operatorDelayMs = 3000;

/**
 * Starts a simulated operator, who deletes keys when a member reports a lack of disk space. The member must then catch
 * up. The operator enlarges a disk only in the cases in which the manual requires it.
 */
export function startSpaceOperator(context: RunContext, cluster: Cluster): void {
  const { world } = context;
  const { machines } = cluster;
  const enlarge = ({ name, volume }: Machine, exemption: Exemption): void => {
    world.log(`an operator enlarges the disk of ${name}`);
    world.recordExemption(exemption);
    volume.capacityBytes *= 2;
    volume.release();
  };
  const freeSpace = async (behind: readonly Machine[]): Promise<void> => {
    const other = machines.find((machine) => machine.process?.isReady && !behind.includes(machine));
    if (other !== undefined) await attemptAt(context, other, 'the operator', clearAndPut);
    await world.sleep(operatorDelayMs);
    const stillBehind = behind.filter(({ reportsLowSpace }) => reportsLowSpace);
    if (stillBehind.length === 0) world.reach('a member lags until keys are deleted');
    if (!cluster.isMinority(stillBehind)) return;
    const tableBytes = cluster.leader?.volume.tables.usedBytes ?? 0;
    for (const machine of stillBehind)
      if (availableBytes(machine) < tableBytes) enlarge(machine, 'laggingDiskGrows');
  };
  let reporting: readonly Machine[] = [];
  let freeing: Promise<null> | null = null;
  world.clock.every(operatorDelayMs, () => {
    const before = reporting;
    reporting = machines.filter(
      (it) => it.reportsLowSpace || (it.volume.isTiny && (it.hasAlarm || it.keepsGarbage)),
    );
    const stuck = reporting.filter((machine) => before.includes(machine));
    for (const machine of stuck) if (machine.volume.isTiny) enlarge(machine, 'tinyDiskGrows');
    const behind = stuck.filter(({ volume }) => !volume.isTiny);
    if (behind.length > 0) freeing ??= freeSpace(behind).then(() => (freeing = null));
  });
}

async function compact(root: Client): Promise<boolean> {
  const { error } = await root.write(
    compaction(root.context.modelHistory.model.state.revision, false),
  );
  return error === undefined || /compacted/.test(error.message);
}

/** Deletes all keys, and compacts after each batch. Halves the batch after NOSPACE. Resolves to true on success. */
export async function deleteAllKeys(root: Client): Promise<boolean> {
  const { world, modelHistory } = root.context;
  for (let count = Number.POSITIVE_INFINITY; count >= 1;) {
    const pairs = modelHistory.model.timeline.stateAt(modelHistory.model.state.revision);
    const rangeEnd = pairs[count]?.key ?? allKeys.rangeEnd;
    const { error } = await root.write(deletion({ ...allKeys, rangeEnd, prevKv: false }));
    if (!(await compact(root)) || (error && !isNoSpace(error))) return false;
    if (!error && count >= pairs.length) return true;
    if (error) await world.sleep(100);
    count = error ? Math.floor(Math.min(count, pairs.length) / 2) : count;
  }
  return false;
}

export async function clearWithLeases(root: Client): Promise<boolean> {
  const { model } = root.context.modelHistory;
  for (const id of model.state.leases.keys()) await root.write(revocation(id));
  return (await deleteAllKeys(root)) && model.state.leases.size === 0;
}

/**
 * Deletes all keys and leases, then puts one key and compacts. The put is needed because a compaction keeps the
 * tombstones of the revision at which it compacts.
 */
export async function clearAndPut(root: Client): Promise<boolean> {
  const isCleared = await clearWithLeases(root);
  const { error } = await root.write(put(putRequest.create({ key: 'relief' })));
  return (await compact(root)) && isCleared && error === undefined;
}
