/** A run of the bench with a temporary directory. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { defaultWorkloadOptions } from '../../src/lab/check/workloads/bench-workload.ts';
import { runBench } from '../../src/lab/run/bench/bench.ts';
import type { BenchOptions, BenchResult } from '../../src/lab/run/bench/bench-options.ts';

/** What differs from one benchmark to the next; `args` is told a directory for the nodes' data. */
export type BenchRun = Pick<
  BenchOptions,
  | 'workload'
  | 'consistencyModels'
  | 'bin'
  | 'nodes'
  | 'timeLimitSeconds'
  | 'rate'
  | 'latency'
  | 'faults'
  | 'nemesisIntervalSeconds'
  | 'quietSeconds'
  | 'seed'
> &
  Partial<Pick<BenchOptions, 'concurrency' | 'messageCostMs' | 'logNetSend' | 'print'>> & {
    readonly args: (dataDirectory: string) => readonly string[];
  };

/** With four clients a node and messages that cost nothing, unless it says otherwise. */
export async function runOnce({ args, ...run }: BenchRun): Promise<BenchResult> {
  const store = mkdtempSync(join(tmpdir(), 'raftwright-benchmark-'));
  try {
    return await runBench({
      concurrency: 4 * run.nodes.length,
      messageCostMs: 0,
      logNetSend: false,
      print: () => {},
      ...run,
      args: args(join(store, 'data')),
      workloadOptions: defaultWorkloadOptions,
      availability: null,
      store,
      logStderr: false,
      logNetRecv: false,
      trace: null,
    });
  } finally {
    rmSync(store, { recursive: true });
  }
}
