/** Encodes the data for the report's script in columns, so that 100,000 operations stay small. */

import type { ClusterHistory } from '../../../../observe/pages/cluster/history.ts';
import { truncate } from '../../../../observe/pages/format.ts';
import type { Fault, NodeLane } from '../../../../observe/pages/timeline.ts';
import { type Bins, binsOf } from './bins.ts';
import { type Outcome, outcomeOf, type ReportInput, type ReportOperation } from './input.ts';

/** One entry for each operation, in the order of their invocations. */
export interface OperationColumns {
  readonly id: readonly number[];
  /** Microseconds since the previous invocation, or since the start of the run for the first. */
  readonly sinceUs: readonly number[];
  readonly durationUs: readonly number[];
  /** Indexes into `outcomes`. */
  readonly outcome: readonly number[];
  /** Indexes into `ReportData.texts`. */
  readonly process: readonly number[];
  readonly node: readonly number[];
  readonly f: readonly number[];
  readonly key: readonly number[];
  readonly value: readonly number[];
  /** Each operation's error, as an index into the report's string table; -1 if it had no error. */
  readonly error: readonly number[];
  /** For each request: 1 if the cluster did not serve it although the faults allowed it to, otherwise 0. */
  readonly missed: readonly number[];
}

export interface ReportData {
  readonly durationMs: number;
  readonly texts: readonly string[];
  readonly operations: OperationColumns;
  readonly bins: Bins;
  readonly faults: readonly Fault[];
  readonly lanes: readonly NodeLane[];
  readonly diagram: string | null;
  readonly cluster: ClusterHistory | null;
}

export const outcomes: readonly Outcome[] = ['ok', 'no', 'fail', 'info'];

/** The maximum number of plotted operations, so that the page opens quickly. */
export const maxOperations = 200_000;

/** Longer strings are truncated, because clients can write arbitrarily large values. */
const maxTextCharacters = 120;

export function isMissed({ attainability, isAnswered }: ReportOperation): boolean {
  return attainability === 'attainable' && !isAnswered;
}

export function reportData(input: ReportInput, shown: readonly ReportOperation[]): ReportData {
  const { durationMs, faults, lanes, diagram, cluster = null } = input;
  const texts = new StringTable();
  const operations = columnsOf(shown, texts);
  const bins = binsOf(input);
  return { durationMs, texts: texts.all, operations, bins, faults, lanes, diagram, cluster };
}

/**
 * Selects the operations to plot. If there are too many, it prefers the unserved and slow ones, and samples the others
 * evenly.
 */
export function sampleForPlot(
  operations: readonly ReportOperation[],
  limit: number = maxOperations,
): readonly ReportOperation[] {
  if (operations.length <= limit) return operations;
  const durations = operations.map(({ durationMs }) => durationMs).sort((a, b) => b - a);
  const slowThresholdMs = durations[Math.floor(limit / 4)] ?? 0;
  const isNotable = (it: ReportOperation): boolean =>
    !it.isAnswered || it.durationMs > slowThresholdMs;
  const others = operations.filter((it) => !isNotable(it)).length;
  const notableCount = operations.length - others;
  const share = Math.max(0, limit - notableCount) / Math.max(1, others);
  const notableShare = Math.min(1, limit / Math.max(1, notableCount));
  const due = { telling: 0, other: 0 };
  return operations.filter((it) => {
    const kind = isNotable(it) ? 'telling' : 'other';
    due[kind] += kind === 'telling' ? notableShare : share;
    if (due[kind] < 1) return false;
    due[kind] -= 1;
    return true;
  });
}

function columnsOf(operations: readonly ReportOperation[], texts: StringTable): OperationColumns {
  let beforeUs = 0;
  const sinceUs = operations.map(({ startMs }) => {
    const startUs = Math.round(startMs * 1000);
    const since = startUs - beforeUs;
    beforeUs = startUs;
    return since;
  });
  const stringColumn = (text: (it: ReportOperation) => string): number[] =>
    operations.map((it) => texts.add(text(it)));
  return {
    id: operations.map(({ id }) => id),
    sinceUs,
    durationUs: operations.map(({ durationMs }) => Math.round(durationMs * 1000)),
    outcome: operations.map((it) => outcomes.indexOf(outcomeOf(it))),
    process: stringColumn(({ process }) => process),
    node: stringColumn(({ node }) => node),
    f: stringColumn(({ f }) => f),
    key: stringColumn(({ key }) => key),
    value: stringColumn(({ value }) => value),
    error: operations.map(({ error }) => (error === null ? -1 : texts.add(error))),
    missed: operations.map((it) => (isMissed(it) ? 1 : 0)),
  };
}

/** A table of deduplicated strings. */
class StringTable {
  readonly all: string[] = [];
  readonly #indexes = new Map<string, number>();

  add(text: string): number {
    const short = truncate(text, maxTextCharacters);
    let index = this.#indexes.get(short);
    if (index === undefined) {
      index = this.all.push(short) - 1;
      this.#indexes.set(short, index);
    }
    return index;
  }
}
