/** The result of a run. */

import type { Warning } from './log-warnings.ts';
import type { Goals } from './preset.ts';

export type Verdict =
  | 'valid'
  | 'invalid'
  | 'unknown'
  /** The run left no results. */
  | 'aborted'
  | 'interrupted'
  /** The installed Maelstrom does not support the workload or the fault. */
  | 'not supported';

/** The results of a run under Maelstrom or the test harness. */
export interface Results {
  readonly verdict: Verdict;
  /** Human-readable reasons why the run is not valid. */
  readonly reasons: readonly string[];
  /** The run is invalid, but only because too few operations ended ok for `--availability`. */
  readonly lacksOnlyAvailability: boolean;
  readonly operations: {
    readonly count: number;
    readonly ok: number;
    readonly fail: number;
    readonly info: number;
  } | null;
  /** The fraction of operations that ended ok, from 0 to 1. */
  readonly okFraction: number | null;
  /** The latency of operations that ended ok. */
  readonly latencyMs: { readonly median: number; readonly p99: number } | null;
  /** For set workloads: the time from an add's acknowledgement to the last read that lacked the added element. */
  readonly stableLatencyMs: { readonly median: number; readonly max: number } | null;
  /** Server-to-server messages per client operation. */
  readonly messagesPerOperation: number | null;
  /** The number of partitions of each shape. */
  readonly partitions: ReadonlyMap<string, number>;
}

export const noResults: Results = {
  verdict: 'aborted',
  reasons: [],
  lacksOnlyAvailability: false,
  operations: null,
  okFraction: null,
  latencyMs: null,
  stableLatencyMs: null,
  messagesPerOperation: null,
  partitions: new Map(),
};

export interface Outcome extends Results {
  readonly preset: string;
  readonly workload: string;
  readonly nodes: string;
  readonly faults: string;
  readonly goals: Goals | null;
  readonly needsTotalAvailability: boolean;
  readonly nodeWarnings: readonly Warning[];
  readonly otherWarnings: readonly Warning[];
  /** The preset was selected through a group, and this version of Maelstrom does not support it. */
  readonly isSkipped: boolean;
  /** The run's results directory, or null if none was created. */
  readonly directory: string | null;
  /** The history file in `directory`, for `raftwright check`. Null if the run ended before it was written. */
  readonly historyName: string | null;
}

/** Whether the run failed only because it requires total availability, which Raft cannot provide. */
export function isExpectedFailure(outcome: Outcome): boolean {
  const { needsTotalAvailability, verdict, lacksOnlyAvailability, nodeWarnings } = outcome;
  return (
    needsTotalAvailability &&
    verdict === 'invalid' &&
    lacksOnlyAvailability &&
    nodeWarnings.length === 0
  );
}

/** Whether the run passed: its verdict is valid, and Maelstrom logged no warnings about nodes. */
export function hasPassed({ verdict, nodeWarnings }: Outcome): boolean {
  return verdict === 'valid' && nodeWarnings.length === 0;
}
