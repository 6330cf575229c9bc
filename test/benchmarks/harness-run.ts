/** A run of the test harness with a temporary directory. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { defaultWorkloadOptions } from '../../src/lab/check/workloads/workload-definition.ts';
import { runHarness } from '../../src/lab/run/harness/harness.ts';
import type { HarnessOptions, HarnessResult } from '../../src/lab/run/harness/harness-options.ts';

/** The harness options that vary between benchmarks. `args` receives the nodes' data directory. */
export type HarnessRun = Pick<
  HarnessOptions,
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
  Partial<Pick<HarnessOptions, 'concurrency' | 'messageCostMs' | 'logNetSend' | 'print'>> & {
    readonly args: (dataDirectory: string) => readonly string[];
  };

/** Runs the harness once. By default, each node has four clients, and messages have no added CPU cost. */
export async function runOnce({ args, ...run }: HarnessRun): Promise<HarnessResult> {
  const store = mkdtempSync(join(tmpdir(), 'raftwright-benchmark-'));
  try {
    return await runHarness({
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
