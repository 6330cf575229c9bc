/** Injects a fault during cluster bootstrap, before the first write. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { membersFile } from '../../../src/store/server/directory/files.ts';
import { runClone } from './clones.ts';
import { isDetectablyStale, type MemberCopy, takeCopy } from './copying.ts';
import { DataLoss, loseData } from './data-loss.ts';
import type { FaultContext, FaultTiming } from './fault-context.ts';
import type { IdentityFault } from './fault-kinds.ts';
import type { ForeignCluster } from './foreign-cluster.ts';
import { isHealthyVoter } from './gateway.ts';
import { sleep, until } from './sleep.ts';

/** The duration of each step of a bootstrap fault, in milliseconds. Long enough for an election. */
const stepMs = 2500;

/** The polling interval while waiting for a member to create its data directory, in milliseconds. */
const pollIntervalMs = 2;

/** A fault is delayed by a random time of up to `2 ** maxDelayExponent` milliseconds. */
const maxDelayExponent = 9;

/** Starts the members, and injects a fault while they form the cluster. Resolves when the fault has ended. */
export async function bootstrapWithFault(
  fault: IdentityFault,
  context: FaultContext,
  foreignCluster: ForeignCluster,
): Promise<void> {
  const { members, clock } = context;
  const timing: FaultTiming = { pause: () => sleep(clock, stepMs), isOver: context.isStopped };
  if (fault === 'stranger') {
    await foreignCluster.bootstrap();
    const pause = (): Promise<void> => {
      members.startAll();
      return timing.pause();
    };
    return await foreignCluster.crossConnect({ ...timing, pause });
  }
  const name = context.rng.pick(members.names);
  if (fault === 'wipe') return await wipeInitialMember(context, name);
  members.startAll();
  // Sometimes copy the data directory after bootstrap. With no writes yet, that clone is fully up to date, and the
  // cluster can reject it only because the real member is connected.
  if (fault === 'clone' && context.rng.pick([true, false]))
    await context.untilHealthy(members.names);
  else await untilBootstrapping(context, name);
  let copy: MemberCopy | null = null;
  while (copy === null && !context.isStopped()) {
    copy = await takeCopy(context, name, fault === 'clone' ? 'clone' : 'older');
    await context.untilHealthy(members.names);
  }
  if (copy !== null) await useCopy(fault, context, copy, timing);
}

async function useCopy(
  fault: 'clone' | 'rollback',
  context: FaultContext,
  copy: MemberCopy,
  timing: FaultTiming,
): Promise<void> {
  const { name } = copy;
  if (fault === 'clone') return await runClone(context, copy, timing);
  const isOld = async (): Promise<boolean> => {
    if (await isDetectablyStale(context, copy)) return true;
    await context.expectedWrites.write(name);
    return false;
  };
  if (await until(context.clock, isOld, context.isStopped))
    await loseData(context, name, copy, timing);
}

/** Waits until a member has started to contact its peers, and then sleeps for a random time. */
async function untilBootstrapping(context: FaultContext, name: string): Promise<void> {
  const file = join(context.members.dataDirOf(name), membersFile);
  await until(context.clock, () => existsSync(file), context.isStopped, pollIntervalMs);
  await sleep(context.clock, 2 ** context.rng.below(maxDelayExponent + 1) - 1);
}

/**
 * Deletes an initial member's data directory at a random point during bootstrap. The peers that the member has already
 * contacted keep running. If they were stopped, the wiped member could bootstrap a second cluster with the members that
 * it had not contacted, and no member could detect that.
 */
async function wipeInitialMember(context: FaultContext, name: string): Promise<void> {
  const { members, clock } = context;
  const late = context.rng.pick<string[]>([[], [context.rng.pick(context.othersThan(name))]]);
  for (const other of members.names) if (!late.includes(other)) members.restart(other);
  await untilBootstrapping(context, name);
  if (context.isStopped()) return;
  const order = late.length === 0 ? '' : `, before ${late.join()} has started`;
  const recordEnd = context.recordFault('wipe', `${name} loses its directory${order}`, [name]);
  await members.kill(name);
  const loss = new DataLoss(context, name, null);
  for (const other of [name, ...late]) members.restart(other);
  const isHealthy = (other: string): Promise<boolean> => isHealthyVoter(members.endpointOf(other));
  const isDecided = async (): Promise<boolean> => members.wasRejected(name) || isHealthy(name);
  await until(clock, isDecided, context.isStopped);
  if (members.wasRejected(name)) {
    // Rejoining works only if the other members have a quorum without this one.
    const health = context.rng.pick([true, false])
      ? context.othersThan(name).map(isHealthy)
      : [false];
    await ((await Promise.all(health)).every(Boolean) ? loss.rejoin() : loss.restoreOriginal());
  }
  await loss.end();
  recordEnd();
}
