/**
 * A cluster whose network uses most of the CPU time, as Maelstrom's does on a small
 * machine.
 */

import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { linKv } from '../../src/lab/check/workloads/lin-kv.ts';
import type { HarnessResult } from '../../src/lab/run/harness/harness-options.ts';
import { repositoryFile } from '../support/process.ts';
import { type Benchmark, formatNumber, summaryTable } from './benchmark.ts';
import { runOnce } from './harness-run.ts';

const nodes: readonly string[] = ['n0', 'n1', 'n2', 'n3', 'n4'];
const rate = 2000;
const clientsPerNode = 10;
const timeLimitSeconds = 8;
const messageCostMs = 0.25;
const turns = 2;

interface Program {
  readonly name: string;
  readonly bin: string;
  readonly args: readonly string[];
  readonly isLinearizable: boolean;
}

const programs: readonly Program[] = [
  { name: '`bin/lin-kv`', bin: repositoryFile('bin/lin-kv'), args: [], isLinearizable: true },
  {
    name: 'answers at once',
    bin: process.execPath,
    args: [fileURLToPath(new URL('loop-child.ts', import.meta.url)), 'bare'],
    isLinearizable: false,
  },
];

/** The columns of the summary table. The others appear only in the progress output. */
const summaryColumns = ['node program', 'turn', 'operations', 'server messages for each'];

export const saturated: Benchmark = {
  name: 'saturated',
  title: 'Saturated by messages',
  async measure(print) {
    const head = [
      'node program',
      'turn',
      'operations',
      'server messages for each',
      'median',
      'p99',
    ];
    const rows: string[][] = [];
    for (let turn = 1; turn <= turns; turn++) {
      for (const program of programs) {
        const row = rowOf(program, turn, await run(program, turn));
        print(row.join('  '));
        rows.push(row);
      }
    }
    const byProgram = rows.toSorted((a, b) => (a[0] ?? '').localeCompare(b[0] ?? ''));
    return `The lin-kv workload runs on ${nodes.length} nodes for ${timeLimitSeconds} s, with ${formatNumber(rate)} requests per second from ${clientsPerNode * nodes.length} clients and
[\`--message-cost ${messageCostMs}\`](testing/harness.md#a-saturated-machine), which fills the ${availableParallelism()} CPUs. The baseline is a
program that answers at once. Other work on the machine can halve a turn, so compare the best turn of each program.

${summaryTable([head, ...byProgram], summaryColumns, print)}`;
  },
};

async function run({ bin, args, isLinearizable }: Program, seed: number): Promise<HarnessResult> {
  const result = await runOnce({
    workload: linKv,
    consistencyModels: [],
    bin,
    args: () => args,
    nodes,
    timeLimitSeconds,
    rate,
    concurrency: clientsPerNode * nodes.length,
    messageCostMs,
    latency: { meanMs: 0, distribution: 'constant' },
    faults: [],
    nemesisIntervalSeconds: 10,
    quietSeconds: 0,
    seed,
  });
  if (isLinearizable && result.verdict === 'invalid') throw new Error(result.reasons.join('\n'));
  return result;
}

function rowOf(
  { name }: Program,
  turn: number,
  { statistics: { all, messages } }: HarnessResult,
): string[] {
  return [
    name,
    String(turn),
    formatNumber(all.invoked),
    formatNumber(messages.serverMessagesPerOperation, 2),
    all.latencyMs === null ? '–' : `${formatNumber(all.latencyMs.median, 1)} ms`,
    all.latencyMs === null ? '–' : `${formatNumber(all.latencyMs.p99, 1)} ms`,
  ];
}
