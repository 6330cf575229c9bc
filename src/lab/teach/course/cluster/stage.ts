/** Stage 12: runs a whole cluster of the student's nodes on virtual time, with seeded random faults. */

import { isDeepStrictEqual } from 'node:util';
import { RuleViolation } from '../../../check/wire/violation.ts';
import type { Program } from '../program.ts';
import type { Failure, Stage } from '../stage.ts';
import { generatePlan, type Plan } from './plan.ts';
import { type FailedRun, type Outcome, runPlan } from './run.ts';
import { shrink } from './shrink.ts';

export interface SeedRange {
  readonly from: number;
  readonly to: number;
}

export interface ClusterTestOptions {
  /** The cluster runs once for each seed. */
  readonly seeds: SeedRange;
  /** Whether the grader asks the nodes to compact their logs during the runs. */
  readonly compacts: boolean;
}

/** The seeds that stage 12 runs by default. They take about fifteen seconds for a Python program. */
const defaultSeeds: SeedRange = { from: 1, to: 12 };

/**
 * The seeds for the cluster test that ends an optional stage. They take about five seconds, and do not overlap with the
 * seeds of stage 12.
 */
export const optionalStageSeeds: SeedRange = { from: 17, to: 20 };

/**
 * Limits the effort spent on minimizing a failure to slightly more than a passing stage 12 costs. It is measured in
 * messages rather than time, so that the result is deterministic.
 */
const maxShrinkingWork = 100_000;

/** Creates stage 12, which runs the cluster once per seed. */
export function wholeCluster(seeds: SeedRange = defaultSeeds): Stage {
  return {
    number: 12,
    title: 'A whole cluster',
    page: '12-a-whole-cluster.md',
    isOptional: false,
    async check(program) {
      const reproductionHint = (seed: number): string => `--seed ${seed} reproduces this run.`;
      return firstFailure(program, { seeds, compacts: false }, reproductionHint);
    },
  };
}

/** Runs the cluster test of stage 12 with fixed seeds, for use by other stages. */
export function checkCluster(program: Program, runs: ClusterTestOptions): Promise<Failure | null> {
  return firstFailure(program, runs, () => 'Rerunning this stage reproduces this run.');
}

async function firstFailure(
  program: Program,
  { seeds, compacts }: ClusterTestOptions,
  reproductionHint: (seed: number) => string,
): Promise<Failure | null> {
  for (let seed = seeds.from; seed <= seeds.to; seed++) {
    const plan = generatePlan(seed, compacts);
    const { failure, work } = await runPlan(program, plan);
    if (failure === null) continue;
    if (Number.isFinite(work))
      return shrinkAndDescribe(program, plan, failure, reproductionHint(seed));
    const situation = `${plan.nodeCount} of your nodes form a cluster, with faults generated from seed ${seed}.`;
    return {
      situation,
      violation: failure.violation,
      trace: failure.trace,
      replay: failure.replay,
    };
  }
  return null;
}

async function shrinkAndDescribe(
  program: Program,
  originalPlan: Plan,
  found: FailedRun,
  reproductionHint: string,
): Promise<Failure> {
  const run = (plan: Plan): Promise<Outcome> => runPlan(program, plan);
  const { plan, violation, trace, replay } = await shrink(found, run, maxShrinkingWork);
  const rerun = await run(plan);
  const situation = [
    `${plan.nodeCount} of your nodes form a cluster.`,
    `Seed ${plan.seed} has ${sizeOf(originalPlan)}; the smallest failing run that was found has ${sizeOf(plan)}.`,
    isDeepStrictEqual(rerun.failure?.trace, trace)
      ? reproductionHint
      : 'This failure is not reproducible: your program depends on something besides its input, such as randomness that ignores `seed`.',
  ];
  const compacts = plan.steps.some(({ kind }) => kind === 'compact');
  return {
    situation: situation.join(' '),
    violation: compacts ? withSnapshotHint(violation) : violation,
    trace,
    replay,
  };
}

/** Prepends a hint about snapshots to a violation, because the generic cluster hints do not mention compaction. */
function withSnapshotHint({ rule, expected, actual }: RuleViolation): RuleViolation {
  const hint =
    'The smallest failing run has a `compact`, so look first at what a snapshot changes: positions in the compacted log, its last index and term, and the map, which must preserve each key and value exactly.';
  return new RuleViolation({ ...rule, hints: [hint, ...rule.hints] }, expected, actual);
}

function sizeOf({ steps }: Plan): string {
  const requests = steps.filter(({ kind }) => kind === 'request').length;
  const faults = steps.filter(
    (step) =>
      !['request', 'wait', 'election', 'heal', 'snapshot'].includes(step.kind) &&
      !(step.kind === 'weather' && step.networkMode === 'calm'),
  ).length;
  const count = (number: number, noun: string): string =>
    `${number} ${noun}${number === 1 ? '' : 's'}`;
  return `${count(faults, 'fault')} and ${count(requests, 'request')}`;
}
