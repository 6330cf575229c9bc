/** Prints the results: a few lines after each run, and a table at the end. */

import { join, relative } from 'node:path';
import { table } from '../../../cli/table.ts';
import { shellQuote } from '../../../common/shell-quote.ts';
import { plural } from '../../model/counts.ts';
import { raftwright } from './command.ts';
import { hasPassed, isExpectedFailure, type Outcome } from './outcome.ts';
import { totalAvailabilityNote } from './preset.ts';

const maxWarningsShown = 5;

/** Returns the lines to print after a run. */
export function describeOutcome(outcome: Outcome): string[] {
  const { operations, latencyMs, messagesPerOperation, nodeWarnings, otherWarnings } = outcome;
  const isSuspicious = outcome.verdict === 'valid' && nodeWarnings.length > 0;
  const lines = [
    `${outcome.preset}: ${outcome.verdict}${isSuspicious ? ', but Maelstrom warns about a node' : ''}`,
    ...outcome.reasons.flatMap((reason) => reason.split('\n')).map((line) => `  ${line}`),
  ];
  if (isExpectedFailure(outcome))
    lines.push(`  this failure is expected, and there is no other: ${totalAvailabilityNote}`);
  if (outcome.needsTotalAvailability && hasPassed(outcome)) {
    lines.push('  passed only because no partition isolated a node for long');
  }
  if (operations !== null) {
    const { count, ok, fail, info } = operations;
    lines.push(
      `  ${count} operations: ${ok} ok (${formatSuccessRate(outcome)}), ${fail} fail, ${info} info`,
    );
  }
  if (latencyMs !== null)
    lines.push(`  latency of ok operations, median/p99: ${formatLatency(outcome)} ms`);
  if (messagesPerOperation !== null) {
    lines.push(`  ${formatMessageRate(outcome)} messages between servers per operation`);
  }
  lines.push(...describeGoals(outcome));
  if (outcome.partitions.size > 0) {
    const shapes = [...outcome.partitions].map(([shape, times]) => `${times} ${shape}`);
    lines.push(`  partitions: ${shapes.sort().join(', ')}`);
  }
  for (const { text, times } of nodeWarnings.slice(0, maxWarningsShown)) {
    lines.push(`  WARNING about a node, ${plural(times, 'time')}: ${text}`);
  }
  const [first] = otherWarnings;
  if (first !== undefined) {
    const times = otherWarnings.reduce((sum, warning) => sum + warning.times, 0);
    lines.push(`  ${plural(times, 'other warning')}, not about nodes, such as: ${first.text}`);
  }
  return [...lines, ...describeResultFiles(outcome)];
}

function describeGoals({ goals, messagesPerOperation, stableLatencyMs }: Outcome): string[] {
  if (goals === null) return [];
  const line = (what: string, limit: number, value: number | null = null): string => {
    const result =
      value === null ? 'not measured' : `${value < limit ? 'met' : 'MISSED'}, ${value.toFixed(1)}`;
    return `  goal, ${what} below ${limit}: ${result}`;
  };
  return [
    line('messages per operation', goals.messagesPerOperation, messagesPerOperation),
    line('median stable latency in ms', goals.medianMs, stableLatencyMs?.median),
    line('max stable latency in ms', goals.maxMs, stableLatencyMs?.max),
  ];
}

/** Returns lines that show the run's directory and, if it contains a history, the commands to inspect the run. */
function describeResultFiles({ directory, historyName, workload }: Outcome): string[] {
  if (directory === null) return [];
  if (historyName === null) return [`  ${displayPath(directory)}`];
  const program = shellQuote(displayPath(raftwright));
  const run = shellQuote(displayPath(directory));
  return [
    `  ${displayPath(directory)}`,
    `  check it again: ${program} check -w ${workload} ${shellQuote(displayPath(join(directory, historyName)))}`,
    `  make a report:  ${program} report ${run}`,
  ];
}

const columns: readonly (readonly [title: string, cell: (outcome: Outcome) => string])[] = [
  ['', statusLabel],
  ['preset', ({ preset }) => preset],
  ['workload', ({ workload }) => workload],
  ['nodes', ({ nodes }) => nodes],
  ['faults', ({ faults }) => faults],
  ['verdict', ({ verdict }) => verdict],
  ['ok', formatSuccessRate],
  ['median/p99 ms', formatLatency],
  ['msgs/op', formatMessageRate],
  ['node warnings', ({ nodeWarnings }) => String(sum(nodeWarnings.map(({ times }) => times)))],
  ['results', ({ directory }) => (directory === null ? '-' : displayPath(directory))],
];

export function renderTable(outcomes: readonly Outcome[]): string {
  const rows = [
    columns.map(([title]) => title),
    ...outcomes.map((outcome) => columns.map(([, cell]) => cell(outcome))),
  ];
  return `${table(rows).join('\n')}\n`;
}

function statusLabel(outcome: Outcome): string {
  if (hasPassed(outcome)) return 'good';
  if (isExpectedFailure(outcome)) return 'LIMIT';
  return outcome.isSkipped ? '-' : 'BAD';
}

/** Formats the success rate. Rounds down, so that only complete success prints as 100 %. */
function formatSuccessRate({ okFraction }: Outcome): string {
  return okFraction === null ? '-' : `${(Math.floor(1000 * okFraction) / 10).toFixed(1)} %`;
}

function formatLatency({ latencyMs }: Outcome): string {
  return latencyMs === null ? '-' : `${latencyMs.median.toFixed(1)}/${latencyMs.p99.toFixed(1)}`;
}

function formatMessageRate({ messagesPerOperation }: Outcome): string {
  return messagesPerOperation === null ? '-' : messagesPerOperation.toFixed(1);
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}

/** Makes a path relative if it is inside the working directory. */
function displayPath(path: string): string {
  const fromHere = relative(process.cwd(), path);
  return fromHere.startsWith('..') ? path : fromHere;
}
