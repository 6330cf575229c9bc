/**
 * The input of the report as plain data, for any kind of run. Times are milliseconds since the
 * start of the run.
 */

import type { ClusterHistory } from '../../../../observe/pages/cluster/history.ts';
import type { Fault, NodeLane } from '../../../../observe/pages/timeline.ts';
import type {
  AnswersAlone,
  Attainability,
  AvailabilityBound,
} from '../../../ground/history/availability-bound.ts';
import type { Statistics } from '../../../ground/history/statistics.ts';

export interface Link {
  readonly label: string;
  /** Relative to the page. */
  readonly href: string;
}

export type Verdict = 'valid' | 'invalid' | 'unknown';

/** As histories have them. */
export type OutcomeType = 'ok' | 'fail' | 'info';

/**
 * As pages show them: `no` is a `fail` by which the register has answered, since it held another value
 * or no such key.
 */
export type Outcome = OutcomeType | 'no';

export function outcomeOf({ type, isAnswered }: ReportOperation): Outcome {
  return type === 'fail' && isAnswered ? 'no' : type;
}

/** The fields that the report shares with the record of a run. */
export interface RunSummary {
  readonly title: string;
  readonly verdict: Verdict;
  /** The word for a valid run. */
  readonly validWord: string;
  /** Why the run is invalid or undecided. Each reason has one or a few lines. */
  readonly reasons: readonly string[];
  /** Warnings to show whatever the verdict is, such as two checkers that disagree. */
  readonly warnings: readonly string[];
  /** The run's flags and their values. */
  readonly facts: readonly (readonly [name: string, value: string])[];
  /** In the order in which they are drawn; empty when the nodes are not known. */
  readonly nodes: readonly string[];
  readonly durationMs: number;
  /** The requests that any protocol could have answered; null if unknown. */
  readonly bound: AvailabilityBound | null;
  /** Whether the workload's guarantees allow a node to answer without asking others. */
  readonly answersAlone: AnswersAlone;
  /** In the order in which they began. */
  readonly faults: readonly Fault[];
  /** When servers sent each other messages; null when that was not written down. */
  readonly sends: SendTimes | null;
  /** Notes on data that the pages leave out. */
  readonly omitted: readonly string[];
}

export interface ReportInput extends RunSummary {
  /** The other pages of the run. */
  readonly links: readonly Link[];
  /** The space-time diagram, to which operations lead; null when there is none. */
  readonly diagram: string | null;
  readonly figures: Figures;
  /** The checker's figures. */
  readonly findings: readonly (readonly [name: string, value: string])[];
  /** In the order of their invocations. */
  readonly operations: readonly ReportOperation[];
  readonly lanes: readonly NodeLane[];
  /** Why lanes do not show roles; null when they do. */
  readonly whyNoRoles: string | null;
  /** The cluster's history, if the nodes have left samples. */
  readonly cluster?: ClusterHistory | undefined;
}

export interface ReportOperation {
  /** Names it in the trace of the run. */
  readonly id: number;
  readonly process: string;
  /** The node that was asked; empty when that is not known. */
  readonly node: string;
  /** The function, with `(final)` if it was invoked after the quiet time at the end. */
  readonly f: string;
  /** Empty where there are no keys. */
  readonly key: string;
  /** The value written or read, or both values of a compare-and-set. */
  readonly value: string;
  readonly type: OutcomeType;
  /** The operation ended ok, or the state machine refused it. */
  readonly isAnswered: boolean;
  /** Whether any protocol could have answered it; null where that was not asked. */
  readonly attainability: Attainability | null;
  readonly error: string | null;
  readonly startMs: number;
  readonly durationMs: number;
}

export interface SendTimes {
  /** In order. */
  readonly timesMs: readonly number[];
  /** How many of each type. */
  readonly byType: readonly (readonly [type: string, count: number])[];
}

export interface Figures extends Omit<Statistics, 'messages'> {
  /** Null when messages were not counted. */
  readonly messages: {
    readonly servers: number;
    readonly lost: number | null;
    readonly serverMessagesPerOperation: number;
  } | null;
}
