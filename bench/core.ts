/** Measures how many commands per second three cores commit without any other work. */

import { fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { answerOf, type Benchmark, figure, median, table } from './benchmark.ts';
import type { Allocations, Rate } from './core-child.ts';

/** Proposals that are stepped before anything is drained. */
const windows: readonly number[] = [1, 64, 1024];

const rounds = 3;

const text = `Three cores in one process have a log in memory and get commands of eight bytes. A *window* is the number of proposals
passed to the leader at once. Then all cores are drained in turns, writes are reported as durable at once, and
messages are delivered without encoding, until the leader has applied the whole window. Snapshots follow the default settings.

- Rates are per second of processor time, including the garbage collector's threads, so they show one processor.
- The baseline is a loop that creates the same entries, appends them to three arrays, and cuts these like the logs. It
  has no messages and writes. Core and baseline alternate in separate processes; the table has medians of ${rounds}.
- Allocations are those of core and driver on all three nodes for each command, as counted by V8.
- All invariants are checked after each step and drain, as in production.`;

function run<Figures>(what: string, window: number): Promise<Figures> {
  const file = fileURLToPath(new URL('./core-child.js', import.meta.url));
  return answerOf(fork(file, [what, String(window)]), what);
}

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
  const byTheClock = median(cores.map((rate) => rate.perSecond));
  print(`window ${window}: ${figure(core)} commands a second, ${figure(byTheClock)} by the clock`);
  return [
    figure(window),
    figure(core),
    figure(byTheClock),
    figure(baseline),
    figure(core / baseline, 2),
    figure(objects, 1),
    figure(bytes),
  ];
}

async function measure(print: (line: string) => void): Promise<string> {
  const rows: string[][] = [
    [
      'window',
      'commands a second',
      'by the clock',
      'baseline',
      'core ÷ baseline',
      'allocations',
      'bytes allocated',
    ],
  ];
  for (const window of windows) rows.push(await rowOf(window, print));
  return `${text}\n\n${table(rows)}`;
}

export const core: Benchmark = { name: 'core', title: 'The core alone', measure };
