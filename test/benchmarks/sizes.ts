/** Measures message counts and availability in clusters of 3 to 25 processes. */

import { broadcast } from '../../src/lab/check/workloads/broadcast.ts';
import { linKv } from '../../src/lab/check/workloads/lin-kv.ts';
import type { FaultKind } from '../../src/lab/model/faults/nemesis.ts';
import type { HarnessResult } from '../../src/lab/run/harness/harness-options.ts';
import { repositoryFile } from '../support/process.ts';
import { type Benchmark, formatNumber, summaryTable, table } from './benchmark.ts';
import { type HarnessRun, runOnce } from './harness-run.ts';

const nodeCounts: readonly number[] = [3, 5, 9, 25];
const timeLimitSeconds = 8;
const intervalSeconds = 3;
/** Messages of an idle cluster are counted after this time, when the election is over. */
const settlingSeconds = 4;

const linKvLoad = {
  workload: linKv,
  rate: 20,
  latencyMs: 0,
  clientsPerNode: 2,
  models: [],
  nodeCounts: [3, 5, 25],
};
const loads = [
  // The load of the Gossip Glomers exercise.
  // Checked for linearizability, so that only requests that can reach a majority count as answerable.
  {
    workload: broadcast,
    rate: 100,
    latencyMs: 100,
    clientsPerNode: 1,
    models: ['linearizable'],
    nodeCounts: [5, 25],
  },
  linKvLoad,
];

/** The columns of the summary table. The others appear only in the progress output. */
const summaryColumns = [
  'workload',
  'faults',
  'nodes',
  'share answered',
  'median',
  'messages per operation',
];

export const sizes: Benchmark = {
  name: 'sizes',
  title: 'Messages and availability by size',
  async measure(print) {
    const idle: string[] = [];
    for (const size of nodeCounts) idle.push(formatNumber(await countIdleMessages(size)));
    const head = [
      ...['workload', 'faults', 'nodes', 'verdict', 'invoked', 'answerable requests'],
      ...['share answered', 'median', 'messages per operation'],
    ];
    const rows: string[][] = [];
    for (const load of loads) {
      for (const faults of [[], ['partition']] as const) {
        for (const size of load.nodeCounts) {
          const result = await runOnce(runOf(load, size, faults));
          const row = [load.workload.name, faults[0] ?? 'none', `${size}`, ...cellsOf(result)];
          print([row.join(', '), ...result.reasons].join('\n  '));
          if (result.verdict === 'invalid') throw new Error(result.reasons.join('\n'));
          rows.push(row);
        }
      }
    }
    const idleTable = table([
      ['nodes', ...nodeCounts],
      ['messages per second, idle', ...idle],
    ]);
    return `Real processes of \`bin/raft-node\` run for ${timeLimitSeconds} s. Messages are those between servers, including heartbeats and
elections. In an idle cluster, they are counted from second ${settlingSeconds} on:

${idleTable}

Broadcast has \`--rate 100 --latency 100\`, and must be linearizable. Lin-kv has \`--rate 20 --concurrency 2n\`.
Partitions begin or end about every ${intervalSeconds} s. The share counts only requests that could be answered.

${summaryTable([head, ...rows], summaryColumns, print)}`;
  },
};

function runOf(
  { workload, rate, latencyMs, clientsPerNode, models }: (typeof loads)[number],
  size: number,
  faults: readonly FaultKind[],
): HarnessRun {
  return {
    workload,
    consistencyModels: models,
    bin: repositoryFile('bin/raft-node'),
    args: () => ['--machine', workload.name],
    nodes: Array.from({ length: size }, (_, position) => `n${position}`),
    concurrency: clientsPerNode * size,
    timeLimitSeconds,
    rate,
    latency: { meanMs: latencyMs, distribution: 'constant' },
    faults,
    nemesisIntervalSeconds: intervalSeconds,
    quietSeconds: 3,
    seed: 18,
  };
}

/** Messages per second in a cluster that gets no requests. */
async function countIdleMessages(size: number): Promise<number> {
  let startMs = 0;
  let count = 0;
  const print = (line: string): void => {
    // The run starts with the last answer to `init`.
    if (line.includes('"init_ok"')) startMs = performance.now();
    const seconds = (performance.now() - startMs) / 1000;
    const isCounted = startMs > 0 && seconds > settlingSeconds && seconds <= timeLimitSeconds;
    if (isCounted && line.startsWith('send ')) count++;
  };
  await runOnce({ ...runOf(linKvLoad, size, []), rate: 0, logNetSend: true, print });
  return count / (timeLimitSeconds - settlingSeconds);
}

function cellsOf({ verdict, statistics: { all, messages }, bound }: HarnessResult): string[] {
  const share = bound.attainedShare;
  return [
    verdict,
    formatNumber(all.invoked),
    formatNumber(bound.attainable),
    (Math.floor(1000 * share) / 1000).toFixed(3),
    all.latencyMs === null ? '–' : `${formatNumber(all.latencyMs.median, 1)} ms`,
    formatNumber(messages.serverMessagesPerOperation, 1),
  ];
}
