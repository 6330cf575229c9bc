/**
 * The simulator: a cluster of real replicas on virtual time, with faults, and with your own state
 * machine or the key-value store. Every step is checked. The types of the core are exported here,
 * too, because traces contain them.
 *
 * ```ts
 * import { simulate } from 'raftwright/simulator';
 *
 * for (let seed = 1; seed <= 100; seed++) {
 *   const { verdict, violation } = await simulate({ seed });
 *   if (verdict === 'invalid') console.error(seed, violation);
 * }
 * ```
 */

export type { StateMachine } from '../machine/machine.ts';
export type {
  BrokenEvent,
  ClientEvent,
  CoreStart,
  FaultTraceEvent,
  Happening,
  NetworkEvent,
  NodeEvent,
  StateSummary,
  TraceEvent,
} from '../observe/trace/format.ts';
export type { SimulatedDiskFaults } from './model/disk/simulated-disk.ts';
export type { SurvivalChances } from './model/disk/survival.ts';
export type { Faults } from './simulate/raft/faults.ts';
export type { EarlierOperation } from './simulate/raft/machine-system.ts';
export type { FileFaults } from './simulate/raft/node-log-store.ts';
export { drawPlan, type Plan, type PlanChanges } from './simulate/raft/plan.ts';
export { type SimulateOptions, simulate } from './simulate/raft/simulate.ts';
export type {
  SimulationCounts,
  SimulationOptions,
  SimulationResult,
} from './simulate/raft/simulation-result.ts';
export type { OnEvent } from './simulate/raft/trace.ts';
export type { Net, Violation } from './simulate/raft/violation.ts';
export {
  type ExplainOptions,
  explainFailure,
  type FailureReport,
} from './simulate/shrinking/explain-failure.ts';
export type { RunPlan, ShrinkOptions } from './simulate/shrinking/shrink-plan.ts';
