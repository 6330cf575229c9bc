/** The result of a run. */

import type { MaelstromResults } from '../../run/recorded/maelstrom-results.ts';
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
export interface Results
  extends Pick<
    MaelstromResults,
    | 'reasons'
    | 'lacksOnlyAvailability'
    | 'operations'
    | 'okFraction'
    | 'stableLatencyMs'
    | 'messagesPerOperation'
  > {
  readonly verdict: Verdict;
  /** The latency of operations that ended ok. */
  readonly latencyMs: { readonly median: number; readonly p99: number } | null;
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
