/**
 * Shrinks a failing run one parameter at a time: fewer nodes, fewer faults, default settings, fewer clients, less time.
 * The remaining parameters are those that the failure needs.
 *
 * Each smaller plan is tested by running it. Even a small change produces a different run, in which the original seed
 * may no longer fail, so each plan is tried with several seeds, and with more seeds if none of them fails.
 */

import { defaultSessionLimits } from '../../../machine/sessions.ts';
import { defaultSettings, settingsForSize } from '../../../raft/index.ts';
import { type Faults, noFaults } from '../raft/faults.ts';
import type { Plan } from '../raft/plan.ts';
import type { SimulationResult } from '../raft/simulation.ts';
import type { OnEvent } from '../raft/trace.ts';
import type { Violation } from '../raft/violation.ts';
import { scenarioSettings } from '../scenario/world.ts';

/** Runs a plan. The caller chooses which system to simulate. */
export type RunPlan = (
  plan: Plan,
  options?: { readonly onEvent?: OnEvent },
) => Promise<SimulationResult>;

/** Limits on the work spent on shrinking a plan. */
export interface ShrinkOptions {
  /** The maximum number of runs. Default: 800. */
  readonly maxRuns?: number;
  /** The number of seeds with which each smaller plan is tried at first. Default: 4. */
  readonly seedsPerPlan?: number;
}

export interface ShrunkPlan {
  readonly plan: Plan;
  readonly result: SimulationResult;
  /** The number of simulation runs that shrinking needed. */
  readonly runs: number;
}

/** Shrinking stops trying additional seeds once the failing run has fewer steps than this. */
const fewSteps = 400;

/** Returns smaller variants of a plan, the largest reduction first. */
type Simplification = (plan: Plan) => readonly Plan[];

/**
 * Searches for the smallest plan that still fails with the same violation.
 *
 * @param failure the result of the failing run
 * @param run must return the same result for the same plan
 */
export async function shrinkPlan(
  failure: SimulationResult,
  run: RunPlan,
  { maxRuns = 800, seedsPerPlan = 4 }: ShrinkOptions = {},
): Promise<ShrunkPlan> {
  let best = failure;
  let runs = 0;
  const tried = new Set<string>();

  const attempt = async (plan: Plan, seeds: number): Promise<boolean> => {
    for (let seedOffset = 0; seedOffset < seeds && runs < maxRuns; seedOffset++) {
      const candidate = { ...plan, seed: plan.seed + seedOffset };
      const key = JSON.stringify(candidate);
      if (tried.has(key)) continue;
      tried.add(key);
      runs++;
      const result = await run(candidate);
      if (!isSameFailure(failure, result)) continue;
      best = result;
      return true;
    }
    return false;
  };

  for (let seeds = seedsPerPlan, runsBefore = -1; runs < maxRuns && runs > runsBefore;) {
    runsBefore = runs;
    let isSmaller = false;
    for (const simplify of simplifications) {
      for (const plan of simplify(best.plan)) {
        if (!(await attempt(plan, seeds))) continue;
        isSmaller = true;
        // End the fault phase right after the violation, which speeds up all later attempts.
        const cut = cutToViolation(best);
        if (cut !== null) await attempt(cut, 1);
        break;
      }
    }
    if (isSmaller) continue;
    if (best.counts.steps < fewSteps) break;
    // No smaller plan failed. The failure may be rare, so try each plan with more seeds.
    seeds *= 4;
  }
  return { plan: best.plan, result: best, runs };
}

/** Whether both runs violate the same rule of the same checker. */
export function isSameFailure(a: SimulationResult, b: SimulationResult): boolean {
  return (
    a.violation !== null && b.violation !== null && nameOf(a.violation) === nameOf(b.violation)
  );
}

/** Identifies a violation. For a halted node, this includes the reason, with its numbers masked. */
function nameOf({ net, rule, detail }: Violation): string {
  const reason = net === 'node' ? detail.split('\n')[0]?.replaceAll(/\d+/g, '#') : '';
  return `${net}: ${rule} ${reason}`;
}

function cutToViolation({ plan, violation }: SimulationResult): Plan | null {
  const faultyMs = Math.ceil(violation?.timeMs ?? plan.faultyMs) + 1;
  return faultyMs < plan.faultyMs ? { ...plan, faultyMs } : null;
}

const simplifications: readonly Simplification[] = [
  (plan) =>
    [3, ...(plan.nodes > 7 ? [Math.ceil(plan.nodes / 2)] : []), plan.nodes - 1]
      .filter((nodes) => nodes > 0 && nodes < plan.nodes)
      .map((nodes) => ({ ...plan, nodes })),
  ({ faults, ...plan }) => withoutFaults(faults).map((fewer) => ({ ...plan, faults: fewer })),
  (plan) => withDefaultSettings(plan),
  (plan) => withDefaultLimits(plan),
  (plan) => (plan.clientsPerNode > 1 ? [{ ...plan, clientsPerNode: 1 }] : []),
  ({ rate, ...plan }) =>
    [5, rate / 4, rate / 2]
      .filter((lower) => lower >= 5 && lower < rate)
      .map((lower) => ({ ...plan, rate: Math.ceil(lower) })),
  (plan) =>
    [0.3, 0.6, 0.85]
      .map((part) => ({ ...plan, faultyMs: Math.floor(plan.faultyMs * part) }))
      .filter(({ faultyMs }) => faultyMs >= 10 && faultyMs < plan.faultyMs),
];

/** Groups of fault parameters that only have an effect together. */
const faultGroups: readonly (readonly (keyof Faults)[])[] = [
  ['loss', 'duplication', 'reordering', 'spikes', 'spikeMs'],
  ['partitionEveryMs'],
  ['crashEveryMs', 'massCrash', 'downMs'],
  ['pauseEveryMs', 'pauseMs'],
  ['files', 'kills', 'segmentBytes', 'syncFailure', 'looseSectors', 'diskRoomBytes'],
  ['diskMs', 'diskFailure', 'lostWrites', 'rot'],
  ['membershipEveryMs'],
  ['transferEveryMs'],
  ['latencyMs', 'latencySpread'],
  ['clockSpread'],
  ['deferMs'],
  ['textWire'],
  ['capacity', 'overloadMs', 'overloadCapacity'],
  ['stallMs', 'capacityAfterStall'],
];

/** Returns reduced fault sets to try: first no faults, then each group of faults removed, then each single fault. */
function withoutFaults(faults: Faults): Faults[] {
  const isOn = (name: keyof Faults): boolean => faults[name] !== noFaults[name];
  const off = (names: readonly (keyof Faults)[]): Faults => ({
    ...faults,
    ...Object.fromEntries(names.map((name) => [name, noFaults[name]])),
  });
  const names = (Object.keys(noFaults) as (keyof Faults)[]).filter(isOn);
  if (names.length === 0) return [];
  const groups = faultGroups.filter((group) => group.some(isOn));
  return [noFaults, ...groups.map(off), ...names.map((name) => off([name]))];
}

/** Returns plans that reset the priorities and session limits to their defaults: first all at once, then one by one. */
function withDefaultLimits(plan: Plan): Plan[] {
  const defaults = { ...defaultSessionLimits, preferredNodes: 0 };
  const names = (Object.keys(defaults) as (keyof typeof defaults)[]).filter(
    (name) => plan[name] !== defaults[name],
  );
  if (names.length === 0) return [];
  return [{ ...plan, ...defaults }, ...names.map((name) => ({ ...plan, [name]: defaults[name] }))];
}

/**
 * Returns plans with simpler Raft settings: first those of scenario scripts, then all defaults, and then one setting
 * reset at a time.
 */
function withDefaultSettings(plan: Plan): Plan[] {
  const { settings } = plan;
  // Scale the timeouts to the cluster size, or a large cluster would fail just because they are too short.
  const short = settingsForSize(scenarioSettings, plan.nodes);
  const isShort = settings.electionTimeoutTicks.min === short.electionTimeoutTicks.min;
  const base = isShort ? short : settingsForSize(defaultSettings, plan.nodes);
  const names = (Object.keys(settings) as (keyof typeof settings)[]).filter(
    (name) => JSON.stringify(settings[name]) !== JSON.stringify(base[name]),
  );
  if (names.length === 0) return [];
  const hasCustomTimeouts = names.some((name) => /Ticks$/.test(name));
  return [
    { ...plan, settings: short, tickMs: 30 },
    ...(hasCustomTimeouts ? [] : [{ ...plan, settings: base }]),
    ...names
      .filter((name) => !/Ticks$/.test(name))
      .map((name) => ({ ...plan, settings: { ...settings, [name]: base[name] } })),
  ];
}
