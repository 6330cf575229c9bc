/** Measures how many commands per second three cores commit without any other work. */

import { fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { type Benchmark, firstMessageOf, formatNumber, median, summaryTable } from './benchmark.ts';
import type { Allocations, Rate } from './core-child.ts';

/** Window sizes: the number of commands proposed before the leader's effects are drained. */
const windows: readonly number[] = [1, 64, 1024];

const rounds = 3;

/** The columns of the summary table. The others appear only in the progress output. */
const summaryColumns = ['window', 'commands per second', 'baseline', 'allocations'];

const text = `Three cores in one process replicate commands of eight bytes, without disks or encoding, and check their invariants
as in production. A *window* is the number of commands proposed at once. The baseline only appends the same entries
to three arrays. Rates are per second of CPU time, and medians of ${rounds}. Allocations are those of one command on
all nodes.`;

function run<Result>(what: string, window: number): Promise<Result> {
  const file = fileURLToPath(new URL('./core-child.ts', import.meta.url));
  return firstMessageOf(fork(file, [what, String(window)]), what);
}

/**
 * Core and baseline alternate in separate processes. CPU time includes the threads of the
 * garbage collector. Allocations include those of the driver, as counted by V8.
 */
async function rowOf(window: number, print: (line: string) => void): Promise<string[]> {
  const cores: Rate[] = [];
  const baselines: Rate[] = [];
  for (let round = 0; round < rounds; round++) {
    baselines.push(await run<Rate>('baseline', window));
    cores.push(await run<Rate>('core', window));
  }
  const { objects, bytes } = await run<Allocations>('allocations', window);
  const core = median(cores.map((rate) => rate.perCpuSecond));
  const baseline = median(baselines.map((rate) => rate.perCpuSecond));
  const wallClockRate = median(cores.map((rate) => rate.perSecond));
  print(
    `window ${window}: ${formatNumber(core)} commands per second, ${formatNumber(wallClockRate)} by the clock`,
  );
  return [
    formatNumber(window),
    formatNumber(core),
    formatNumber(wallClockRate),
    formatNumber(baseline),
    formatNumber(core / baseline, 2),
    formatNumber(objects, 1),
    formatNumber(bytes),
  ];
}

async function measure(print: (line: string) => void): Promise<string> {
  const rows: string[][] = [
    [
      'window',
      'commands per second',
      'by the clock',
      'baseline',
      'core ÷ baseline',
      'allocations',
      'bytes allocated',
    ],
  ];
  for (const window of windows) rows.push(await rowOf(window, print));
  return `${text}\n\n${summaryTable(rows, summaryColumns, print)}`;
}

export const core: Benchmark = { name: 'core', title: 'The core alone', measure };
