/**
 * One run of `raftwright simulate --store`: a cluster of the store on virtual time, from one seed.
 *
 *     plan.ts, thresholds.ts, network.ts      what the seed decides
 *     cluster.ts, machine.ts, host.ts         the members, which run the code of `serve`, and their faults
 *     volume.ts, member-disk.ts               their files
 *     corruption.ts, harm.ts, health.ts       damage these files, and check what the members do about it
 *     workload.ts, requests.ts, audit.ts      what clients do during the faults, and after them
 *     model.ts, *-model.ts, ledger.ts         the right answers, in the order of the log
 *     client.ts, watch-stream.ts, *-calls.ts  compare each answer with these
 *     trial.ts, steady-clients.ts             demand progress on the drawn links
 *     passing-faults.ts, recovery.ts          transient faults, from which members must recover fully
 *     failover-client.ts                      a client of all members, which a stalled member must not hold
 *     elections.ts, copies.ts                 find needless elections, and large messages that are sent twice
 *     space-rules.ts, weighing.ts, relief.ts  check what members do about full disks, and follow their advice
 *     exemptions.ts                           the exceptions to these checks
 */

import { ownLevel } from '../../../store/server/config/version.ts';
import { commandKinds } from '../../../store/server/machine/commands.ts';
import { settled } from '../../ground/time/virtual-clock.ts';
import { Audit } from './audit.ts';
import type { Scene } from './client.ts';
import { Cluster } from './cluster.ts';
import { Corruption } from './corruption.ts';
import { Dice } from './dice.ts';
import type { Exemption } from './exemptions.ts';
import { Ledger } from './ledger.ts';
import { aftermathMs, describe } from './network.ts';
import { drawPlan, type Plan, type Selection, select } from './plan.ts';
import { SpaceRules } from './space-rules.ts';
import { Workload } from './workload.ts';
import { type Reached, type Violation, World } from './world.ts';

export interface StoreResult {
  readonly seed: number;
  /** The first rule that was broken, or null. */
  readonly violation: Violation | null;
  /** The trace of the run, one line for each event. */
  readonly story: readonly string[];
  /** How often each mode was reached. */
  readonly reached: ReadonlyMap<Reached, number>;
  /** How often each exemption was used. */
  readonly excused: ReadonlyMap<Exemption, number>;
  readonly revisions: number;
}

/** The longest wait for the end of a flood. */
const floodMs = 15_000;

/** Runs one seed. Only one simulation may run at a time in a thread. */
export async function simulateStore(seed: number, selection: Selection = {}): Promise<StoreResult> {
  return { seed, ...(await simulatePlan(select(drawPlan(seed), selection))) };
}

export async function simulatePlan(plan: Plan): Promise<Omit<StoreResult, 'seed'>> {
  const world = new World();
  const ledger = new Ledger(world);
  // An unhandled rejection would end a real member. Node.js reports it only when the run returns to the event loop.
  const onRejection = (error: unknown): void => world.noteThrown(error);
  process.on('unhandledRejection', onRejection);
  try {
    await run(world, ledger, plan);
    await settled();
  } finally {
    process.off('unhandledRejection', onRejection);
  }
  const { violation, story, reached, excused } = world;
  return { violation, story, reached, excused, revisions: ledger.model.state.revision };
}

async function run(world: World, ledger: Ledger, plan: Plan): Promise<void> {
  for (const line of describe(plan.network)) world.tell(line);
  const cluster = new Cluster(world, plan, ledger);
  const space = new SpaceRules(world, cluster, ledger.model);
  const scene: Scene = { world, ledger, plan, space, openCalls: new Set() };
  const corruption = new Corruption(scene, cluster);
  const workload = new Workload(scene, cluster);
  const serves = (): boolean => cluster.machines.some(({ life }) => life?.isReady);
  await world.until(serves, 10_000 + aftermathMs(plan.network));
  if (plan.firstLevel > 0 && plan.firstLevel < ownLevel) raiseLevel(cluster, plan.firstLevel);
  await takeSteps(scene, workload, corruption);
  await new Audit(scene, cluster, workload).run();
}

/** Writes what the leader would, if the absent founder had once run an earlier version. */
function raiseLevel({ leader }: Cluster, level: number): void {
  const member = leader?.life?.member;
  const rise = JSON.stringify({ level, members: member?.replica.status().membership.voters });
  const call = { timeoutMs: Number.POSITIVE_INFINITY, fail() {} };
  member?.command(commandKinds.level, Buffer.from(rise), call, () => {});
}

/** A step `corrupt` may wait for an earlier healing, and a `flood` for an earlier one. Later steps then come later too. */
async function takeSteps(
  { world, plan }: Scene,
  workload: Workload,
  corruption: Corruption,
): Promise<void> {
  let sinceMs = 0;
  for (const step of plan.steps) {
    if (step.kind !== 'corrupt' && step.kind !== 'flood') {
      world.clock.after(step.atMs - sinceMs, () => workload.take(step));
      continue;
    }
    const dice = new Dice(step.seed);
    await world.until(() => false, step.atMs - sinceMs);
    sinceMs = step.atMs;
    if (step.kind === 'flood') {
      await world.until(() => workload.floods === 0, floodMs);
      workload.take(step);
      continue;
    }
    if (!corruption.isImpatient(dice))
      await world.until(() => corruption.isDue, 20_000 + aftermathMs(plan.network));
    corruption.strike(dice);
  }
  await world.until(() => false, (plan.steps.at(-1)?.atMs ?? 0) - sinceMs);
  await world.until(() => workload.floods === 0, floodMs);
}
