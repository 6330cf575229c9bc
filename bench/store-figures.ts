/** Sums up the rounds of the store's workloads, and sets two stores side by side. */

import { figure, median, table } from './benchmark.ts';
import type { Round } from './store-round.ts';

/** A round, with what the members have used. */
export interface MeasuredRound extends Round {
  /** Of all members. */
  readonly cpuMs: number;
  /** The part of each member's main thread. */
  readonly mainThreadsMs: readonly number[];
  /** Of one member, after the round. */
  readonly memoryBytes: number;
}

/** Of one store in one workload. */
export interface Figures {
  readonly perSecond: number;
  /** Of all members, for one operation. */
  readonly cpuMicros: number;
  /** Of the busiest main thread, for one operation. */
  readonly mainThreadMicros: number;
  readonly medianMs: number;
  readonly p99Ms: number;
  readonly longestMs: number;
  readonly memoryBytes: number;
  readonly failures: number;
}

export interface Result {
  readonly name: string;
  /** Whether the rate is fixed, so that the 99th percentile stands for the speed. */
  readonly isPaced: boolean;
  readonly own: Figures;
  /** Missing if etcd is not installed. */
  readonly peer: Figures | undefined;
}

const percentile = ({ waitsMs }: Round, share: number): number =>
  waitsMs.toSorted((a, b) => a - b)[Math.ceil(share * waitsMs.length) - 1] ?? Number.NaN;

/**
 * Takes medians, but the longest wait and the most memory of all rounds.
 *
 * @throws Error when no operation of a round has succeeded
 */
export function summarize(rounds: readonly MeasuredRound[]): Figures {
  const failed = rounds.find(({ waitsMs }) => waitsMs.length === 0);
  if (failed !== undefined) throw new Error(`no operation has succeeded: ${failed.failures[0]}`);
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

type Column = readonly [title: string, show: (figures: Figures) => string];

/** The columns of a short table. */
export const rateColumns: readonly Column[] = [
  ['operations a second', ({ perSecond }) => figure(perSecond)],
];

const allColumns: readonly Column[] = [
  ...rateColumns,
  ['processor time, µs', ({ cpuMicros }) => figure(cpuMicros)],
  ['median, ms', ({ medianMs }) => figure(medianMs, 1)],
  ['99th percentile, ms', ({ p99Ms }) => figure(p99Ms)],
  ['longest, ms', ({ longestMs }) => figure(longestMs)],
  ['memory, MB', ({ memoryBytes }) => figure(memoryBytes / 1e6)],
];

/** Above 1 where this project's store is better. */
const ratios: readonly (readonly [title: string, of: (result: Result, peer: Figures) => number])[] =
  [
    [
      'speed',
      ({ own, isPaced }, peer) =>
        isPaced ? peer.p99Ms / own.p99Ms : own.perSecond / peer.perSecond,
    ],
    ['processor time', ({ own }, peer) => peer.cpuMicros / own.cpuMicros],
  ];

/** The cells of a column of ratios: one for each workload, their geometric mean, and the worst. */
function ratioCells(results: readonly Result[], values: readonly number[]): readonly string[] {
  const mean = Math.exp(values.reduce((sum, value) => sum + Math.log(value), 0) / values.length);
  const worst = Math.min(...values);
  return [
    ...values.map((value) => figure(value, 2)),
    `**${figure(mean, 2)}**`,
    `${figure(worst, 2)} (${results[values.indexOf(worst)]?.name})`,
  ];
}

/** The table of all workloads, and a line for each in which operations have failed. */
export function resultTable(
  results: readonly Result[],
  columns: readonly Column[] = allColumns,
): string {
  const pair = ({ own, peer }: Result, show: (figures: Figures) => string): string =>
    peer === undefined ? show(own) : `${show(own)} / ${show(peer)}`;
  const hasPeer = results.every(({ peer }) => peer !== undefined);
  const ratioColumns = (hasPeer ? ratios : []).map(([title, of]) => {
    const values = results.flatMap((result) => (result.peer ? [of(result, result.peer)] : []));
    return [`ratio of ${title}`, ...ratioCells(results, values)];
  });
  const names = ['workload', ...results.map(({ name }) => name)];
  if (hasPeer) names.push('**geometric mean**', 'worst');
  const cells = [
    names,
    ...ratioColumns,
    ...columns.map(([title, show]) => [title, ...results.map((result) => pair(result, show))]),
  ];
  const failures = results
    .filter(({ own, peer }) => own.failures > 0 || (peer?.failures ?? 0) > 0)
    .map(
      (result) =>
        `Failed operations in ${result.name}: ${pair(result, (it) => figure(it.failures))}.`,
    );
  return [table(names.map((_, row) => cells.map((column) => column[row] ?? ''))), ...failures].join(
    '\n\n',
  );
}

/** The time of the busiest main thread for one operation, and the highest rate that this allows. */
export const mainThreadTable = (results: readonly Result[]): string =>
  table([
    ['workload', 'time for an operation, µs', 'bound, operations a second'],
    ...results.map(({ name, own: { mainThreadMicros } }) => [
      name,
      figure(mainThreadMicros),
      figure(1e6 / mainThreadMicros),
    ]),
  ]);
