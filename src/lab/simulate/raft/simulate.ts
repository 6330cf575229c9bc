/** Runs a cluster on virtual time with faults, and checks it. */

import {
  checkOptionalOptions,
  checkOptionTypes,
  inferOptionKinds,
  type OptionKinds,
} from '../../../common/options.ts';
import type { SnapshotFormat } from '../../../machine/encoded-snapshots.ts';
import type { StateMachine } from '../../../machine/machine.ts';
import type { Operation } from '../../../replica/index.ts';
import { type Faults, noFaults } from './faults.ts';
import { linKvSystem } from './lin-kv-system.ts';
import { type EarlierOperation, machineSystem } from './machine-system.ts';
import { drawPlan, type Plan, type PlanChanges } from './plan.ts';
import { checkNumbers } from './plan-changes.ts';
import { Simulation, type SimulationOptions, type SimulationResult } from './simulation.ts';

/** The options of a run: its seed, its state machine, and what to check. */
export interface SimulateOptions<
  Command,
  Query,
  Result,
  Snapshot,
  Machine extends StateMachine<Command, Query, Result, Snapshot> = StateMachine<
    Command,
    Query,
    Result,
    Snapshot
  >,
> extends SimulationOptions {
  /** From 0 to 2 ** 32 - 1. The same seed, with the same other options, gives the same run. */
  readonly seed: number;
  /**
   * Creates a state machine in its initial state. Default: the key-value machine behind `bin/lin-kv`, driven by
   * Maelstrom's lin-kv workload.
   */
  readonly machine?: () => Machine & StateMachine<Command, Query, Result, Snapshot>;
  /**
   * Returns a client's next operation. Required if `machine` is set. `random` returns numbers in [0, 1). `earlier` has
   * this client's operations so far with their outcomes, oldest first.
   */
  readonly workload?: (
    random: () => number,
    client: number,
    earlier: readonly EarlierOperation<Command, Query, Result>[],
  ) => Operation<Command, Query>;
  /** Checks each node's machine after each command and each restore. The run is invalid if it throws or returns false. */
  readonly invariant?: (machine: Machine) => unknown;
  /**
   * Converts snapshots to bytes, like `formats.snapshot` of `startNode`. Not needed for bytes, or for values that JSON
   * can represent, except to check the format's `encodeParts`.
   */
  readonly snapshotFormat?: SnapshotFormat<Snapshot>;
  /** The version that `apply` gets as its second argument, as with `startNode`. Default: no second argument. */
  readonly machineVersion?: number;
  /**
   * The faults to inject. By default, they are generated from the seed. `'none'` disables all faults. An object
   * overrides the named faults, and leaves the others to the seed.
   */
  readonly faults?: 'none' | Partial<Faults>;
  /** Overrides other parameters that the seed would choose, such as cluster size, duration, load and Raft settings. */
  readonly plan?: Omit<PlanChanges, 'faults'>;
}

const runKinds: OptionKinds<SimulationOptions> = {
  onEvent: 'function',
  hasSpecification: 'boolean',
  nets: 'list',
};

const optionKinds: OptionKinds<SimulateOptions<never, never, never, never>> = {
  seed: 'any',
  machine: 'function',
  workload: 'function',
  invariant: 'function',
  snapshotFormat: 'object',
  machineVersion: 'number',
  faults: 'any',
  plan: 'object',
  ...runKinds,
};

/**
 * Simulates one run on virtual time. It never waits for real time, and has no side effects.
 *
 * @throws TypeError if an option is unknown, the seed or a plan parameter is invalid, or only one of `machine` and
 * `workload` is set
 */
export async function simulate<
  Command,
  Query,
  Result,
  Snapshot,
  Machine extends StateMachine<Command, Query, Result, Snapshot> = StateMachine<
    Command,
    Query,
    Result,
    Snapshot
  >,
>(options: SimulateOptions<Command, Query, Result, Snapshot, Machine>): Promise<SimulationResult> {
  checkOptionTypes<typeof options>('simulate', options, optionKinds);
  const { machine, workload, invariant, snapshotFormat, machineVersion } = options;
  if (machineVersion !== undefined && !(Number.isInteger(machineVersion) && machineVersion > 0)) {
    throw new TypeError(`machineVersion must be a positive integer: ${machineVersion}`);
  }
  const plan = planOf(options);
  if (machine === undefined && workload !== undefined)
    throw new TypeError('machine is required when workload is set');
  if (machine === undefined && invariant !== undefined)
    throw new TypeError('machine is required when invariant is set');
  if (machine === undefined) return await runPlan(plan, options);
  if (workload === undefined)
    throw new TypeError(
      'workload is required when machine is set: it generates the client requests',
    );
  const system = machineSystem<Command, Query, Result, Snapshot>({
    createMachine: machine,
    nextOperation: workload,
    invariant: invariant && ((created) => invariant(created as Machine)),
    snapshotFormat,
    machineVersion,
  });
  return await new Simulation(plan, system, options).run();
}

/** Random generators are seeded with 32 bits. */
export const maxSeed: number = 2 ** 32 - 1;

/** Simulates a cluster of `bin/lin-kv` nodes with an explicit plan. */
export async function runPlan(
  plan: Plan,
  options: SimulationOptions = {},
): Promise<SimulationResult> {
  checkOptionTypes('runPlan', options, runKinds);
  return await new Simulation(plan, linKvSystem, options).run();
}

function planOf({
  seed,
  faults = {},
  plan = {},
}: Pick<SimulateOptions<never, never, never, never>, 'seed' | 'faults' | 'plan'>): Plan {
  if (!Number.isInteger(seed) || seed < 0 || seed > maxSeed) {
    throw new TypeError(`seed must be an integer from 0 to ${maxSeed}, got ${seed}`);
  }
  checkOptionalOptions<PlanChanges>('plan', plan, inferOptionKinds(drawPlan(seed)));
  if (faults !== 'none') checkOptionTypes('faults', faults, inferOptionKinds(noFaults));
  const faultOverrides = faults === 'none' ? noFaults : faults;
  // If the caller passes a complete saved plan, disable any faults that were added after it was saved.
  const isSavedPlan = 'faults' in plan && plan.faults === faults;
  const generated = drawPlan(seed, {
    ...plan,
    faults: isSavedPlan ? { ...noFaults, ...faultOverrides } : faultOverrides,
  });
  checkNumbers(generated);
  return generated;
}
