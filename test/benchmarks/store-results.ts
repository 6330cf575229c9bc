/** Summarizes the rounds of the store's workloads, and compares two stores. */

import { formatNumber, formatRange, median, table } from './benchmark.ts';
import type { Round } from './store-load.ts';

/** A round, with the members' resource usage. */
export interface MeasuredRound extends Round {
  /** The total CPU time of all members. */
  readonly cpuMs: number;
  /** The CPU time of each member's main thread. */
  readonly mainThreadsMs: readonly number[];
  /** The resident memory per member after the round. */
  readonly memoryBytes: number;
}

/** The results of one store in one workload. */
interface Summary {
  readonly perSecond: number;
  /** The CPU time of all members per operation. */
  readonly cpuMicros: number;
  /** The CPU time of the busiest main thread, per operation. */
  readonly mainThreadMicros: number;
  readonly medianMs: number;
  readonly p99Ms: number;
  readonly longestMs: number;
  readonly memoryBytes: number;
  readonly failures: number;
}

export interface Result {
  readonly name: string;
  /** Whether the rate is fixed, in which case speed is compared by 99th percentile latency. */
  readonly isPaced: boolean;
  /** One round of each run. */
  readonly own: readonly MeasuredRound[];
  readonly peer: readonly MeasuredRound[];
}

export const percentile = ({ waitsMs }: Round, fraction: number): number =>
  waitsMs.toSorted((a, b) => a - b)[Math.ceil(fraction * waitsMs.length) - 1] ?? Number.NaN;

/**
 * Takes the median over the rounds, except for peak latency and memory, which are maxima.
 *
 * @throws Error when no operation of a round has succeeded
 */
function summarize(rounds: readonly MeasuredRound[]): Summary {
  const failed = rounds.find(({ waitsMs }) => waitsMs.length === 0);
  if (failed !== undefined) throw new Error(`no operation succeeded: ${failed.failures[0]}`);
  return {
    perSecond: median(rounds.map(({ waitsMs, elapsedMs }) => (1000 * waitsMs.length) / elapsedMs)),
    cpuMicros: median(rounds.map(({ waitsMs, cpuMs }) => (1000 * cpuMs) / waitsMs.length)),
    mainThreadMicros: median(
      rounds.map(
        ({ waitsMs, mainThreadsMs }) => (1000 * Math.max(...mainThreadsMs)) / waitsMs.length,
      ),
    ),
    medianMs: median(rounds.map((round) => percentile(round, 0.5))),
    p99Ms: median(rounds.map((round) => percentile(round, 0.99))),
    longestMs: Math.max(...rounds.map((round) => percentile(round, 1))),
    memoryBytes: Math.max(...rounds.map(({ memoryBytes }) => memoryBytes)),
    failures: rounds.flatMap(({ failures }) => failures).length,
  };
}

type Column = readonly [title: string, show: (results: Summary) => string];

const columns: readonly Column[] = [
  ['operations per second', ({ perSecond }) => formatNumber(perSecond)],
  ['CPU time, µs', ({ cpuMicros }) => formatNumber(cpuMicros)],
  ['median, ms', ({ medianMs }) => formatNumber(medianMs, 1)],
  ['99th percentile, ms', ({ p99Ms }) => formatNumber(p99Ms)],
  ['longest, ms', ({ longestMs }) => formatNumber(longestMs)],
  ['memory, MB', ({ memoryBytes }) => formatNumber(memoryBytes / 1e6)],
];

/** A ratio above 1 means that raftwright is better. */
type Ratio = (own: Summary, peer: Summary, isPaced: boolean) => number;

const ratios: Readonly<Record<string, Ratio>> = {
  speed: (own, peer, isPaced) =>
    isPaced ? peer.p99Ms / own.p99Ms : own.perSecond / peer.perSecond,
  'CPU time': (own, peer) => peer.cpuMicros / own.cpuMicros,
};

const geometricMean = (values: readonly number[]): number =>
  Math.exp(values.reduce((sum, value) => sum + Math.log(value), 0) / values.length);

/** The range of the runs for each workload, and for their geometric mean. Each ratio is from within one run. */
function ratioCells(results: readonly Result[], ratio: Ratio): readonly string[] {
  const runs = [...(results[0]?.own.keys() ?? [])];
  const inRun = ({ own, peer, isPaced }: Result, run: number): number =>
    ratio(summarize(own.slice(run, run + 1)), summarize(peer.slice(run, run + 1)), isPaced);
  const rows = results.map((result) => runs.map((run) => inRun(result, run)));
  const means = runs.map((run) => geometricMean(results.map((result) => inRun(result, run))));
  return [...rows.map((row) => formatRange(row, 2)), `**${formatRange(means, 2)}**`];
}

/** Formats the table of all workloads, followed by a line for each workload with failed operations. */
export function resultTable(results: readonly Result[]): string {
  const pair = ({ own, peer }: Result, show: (results: Summary) => string): string =>
    `${show(summarize(own))} / ${show(summarize(peer))}`;
  const names = ['workload', ...results.map(({ name }) => name), '**geometric mean**'];
  const cells = [
    names,
    ...Object.entries(ratios).map(([title, of]) => [
      `ratio of ${title}`,
      ...ratioCells(results, of),
    ]),
    ...columns.map(([title, show]) => [title, ...results.map((result) => pair(result, show))]),
  ];
  const failures = results
    .filter(({ own, peer }) => summarize([...own, ...peer]).failures > 0)
    .map(
      (result) =>
        `Failed operations in ${result.name}: ${pair(result, (it) => formatNumber(it.failures))}.`,
    );
  return [table(names.map((_, row) => cells.map((column) => column[row] ?? ''))), ...failures].join(
    '\n\n',
  );
}

/** The time of the busiest main thread for one operation, and the highest rate that this allows. */
export const mainThreadTable = (results: readonly Result[]): string =>
  table([
    ['workload', 'time for an operation, µs', 'upper bound, operations per second'],
    ...results.map(({ name, own }) => {
      const { mainThreadMicros } = summarize(own);
      return [name, formatNumber(mainThreadMicros), formatNumber(1e6 / mainThreadMicros)];
    }),
  ]);
