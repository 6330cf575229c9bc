/**
 * One run of `raftwright simulate --store`: a cluster of the store on virtual time, from one seed.
 *
 *     plan.ts, thresholds.ts, network.ts           generate the parameters of a run from its seed
 *     cluster.ts, machine.ts, host.ts              the members, which run the code of `serve`, and their faults
 *     volume.ts, member-disk.ts                    the members' file systems
 *     corruption.ts, corrupt-file.ts, health.ts    corrupt files, and check how the members react
 *     workload.ts, requests.ts, audit.ts           client requests during and after the faults
 *     model.ts, *-model.ts, model-history.ts       compute the expected responses, in log order
 *     client.ts, watch-stream.ts, *-calls.ts       compare each response with the model
 *     network-liveness.ts, steady-clients.ts       check progress on slow links
 *     transient-faults.ts, recovery.ts             transient faults, from which members must recover fully
 *     steady-load.ts, retrying-client.ts           check that protections end with the fault, and fail no call needlessly
 *     failover-client.ts                           checks that clients can fail over from a stalled member
 *     rejections.ts                                checks that errors which the model cannot predict have a cause
 *     elections.ts, retransmissions.ts             detect unnecessary elections and retransmissions
 *     space-rules.ts, size-estimate.ts             check how members handle full disks
 *     space-operator.ts                            frees space as the members advise
 *     exemptions.ts                                the exceptions to these checks
 */

import { Rng } from '../../../src/lab/model/rng.ts';
import { settled } from '../../../src/lab/model/time/virtual-clock.ts';
import { Audit } from './audit.ts';
import { type RunContext, writeBytesOf } from './client.ts';
import { Cluster } from './cluster.ts';
import { CorruptionInjector } from './corruption.ts';
import type { Exemption } from './exemptions.ts';
import { ModelHistory } from './model-history.ts';
import { describeNetwork, gracePeriodMs } from './network.ts';
import { drawPlan, type Plan, type Selection, select } from './plan.ts';
import { RejectionRules } from './rejections.ts';
import { SpaceRules } from './space-rules.ts';
import { Workload } from './workload.ts';
import { type CoveragePoint, type Violation, World } from './world.ts';

export interface StoreResult {
  readonly seed: number;
  /** The first rule that was broken, or null. */
  readonly violation: Violation | null;
  /** The trace of the run, one line for each event. */
  readonly trace: readonly string[];
  /** How often the run reached each coverage point (a rare code path). */
  readonly reached: ReadonlyMap<CoveragePoint, number>;
  /** How often a check was waived, for each exemption in exemptions.ts. */
  readonly exempted: ReadonlyMap<Exemption, number>;
  readonly revisions: number;
}

/** The maximum time to wait for a `flood` step, which writes until a disk is full. */
const floodMs = 15_000;

/** Runs one seed. Only one simulation may run at a time in a thread. */
export async function simulateStore(seed: number, selection: Selection = {}): Promise<StoreResult> {
  return { seed, ...(await simulatePlan(select(drawPlan(seed), selection))) };
}

export async function simulatePlan(plan: Plan): Promise<Omit<StoreResult, 'seed'>> {
  const world = new World();
  const modelHistory = new ModelHistory(world);
  // An unhandled rejection would crash a real member. Node.js reports it only when the run returns to the event loop.
  const onRejection = (error: unknown): void => world.recordException(error);
  process.on('unhandledRejection', onRejection);
  try {
    await run(world, modelHistory, plan);
    await settled();
  } finally {
    process.off('unhandledRejection', onRejection);
  }
  const { violation, trace, reached, exempted } = world;
  return { violation, trace, reached, exempted, revisions: modelHistory.model.state.revision };
}

async function run(world: World, modelHistory: ModelHistory, plan: Plan): Promise<void> {
  for (const line of describeNetwork(plan.network)) world.log(line);
  const cluster = new Cluster(world, plan, modelHistory);
  const space = new SpaceRules(world, cluster, modelHistory);
  const openCalls: RunContext['openCalls'] = new Set();
  const rejections = new RejectionRules(world, cluster, space, () => writeBytesOf(openCalls));
  const context: RunContext = {
    world,
    modelHistory,
    plan,
    space,
    rejections,
    openCalls,
  };
  const corruption = new CorruptionInjector(context, cluster);
  const workload = new Workload(context, cluster);
  const isAnyServing = (): boolean => cluster.machines.some(({ process }) => process?.isReady);
  await world.until(isAnyServing, 10_000 + gracePeriodMs(plan.network));
  await runSteps(context, workload, corruption);
  await new Audit(context, cluster, workload).run();
}

/**
 * Runs the plan's steps at their scheduled times. A `corrupt` step may first wait for an earlier repair, and a `flood`
 * step for an earlier flood, which delays all later steps.
 */
async function runSteps(
  { world, plan }: RunContext,
  workload: Workload,
  corruption: CorruptionInjector,
): Promise<void> {
  let sinceMs = 0;
  for (const step of plan.steps) {
    if (step.kind !== 'corrupt' && step.kind !== 'flood') {
      world.clock.after(step.atMs - sinceMs, () => workload.runStep(step));
      continue;
    }
    const rng = new Rng(step.seed);
    await world.until(() => false, step.atMs - sinceMs);
    sinceMs = step.atMs;
    if (step.kind === 'flood') {
      await world.until(() => workload.floods === 0, floodMs);
      workload.runStep(step);
      continue;
    }
    if (!corruption.skipsWait(rng))
      await world.until(() => corruption.isDue, 20_000 + gracePeriodMs(plan.network));
    corruption.inject(rng);
  }
  await world.until(() => false, (plan.steps.at(-1)?.atMs ?? 0) - sinceMs);
  await world.until(() => workload.floods === 0, floodMs);
}
