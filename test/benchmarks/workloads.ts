/** Runs every workload while nodes are killed and partitioned, and reports verdict and cost. */

import { workloads as allWorkloads } from '../../src/lab/check/workloads/index.ts';
import type { WorkloadDefinition } from '../../src/lab/check/workloads/workload-definition.ts';
import type { FaultKind } from '../../src/lab/model/faults/nemesis.ts';
import type { HarnessResult } from '../../src/lab/run/harness/harness-options.ts';
import { repositoryFile } from '../support/process.ts';
import { type Benchmark, formatNumber, summaryTable } from './benchmark.ts';
import { runOnce } from './harness-run.ts';

const nodes: readonly string[] = ['n0', 'n1', 'n2', 'n3', 'n4'];
const faults: readonly FaultKind[] = ['partition', 'kill'];
const intervalSeconds = 2;
const timeLimitSeconds = 8;
const rate = 100;
const seed = 18;
/** Each workload is checked against the models in this list that it supports. */
const models: readonly string[] = ['linearizable', 'strict-serializable'];

/** The columns of the summary table. The others appear only in the progress output. */
const summaryColumns = ['workload', 'answerable requests', 'share answered', 'median'];

export const workloads: Benchmark = {
  name: 'workloads',
  title: 'Every workload under faults',
  async measure(print) {
    const head = [
      ...['workload', 'verdict', 'operations', 'answerable requests', 'share answered'],
      ...['median', 'p99', 'messages per operation'],
    ];
    const rows: string[][] = [];
    for (const workload of allWorkloads) {
      const result = await runWorkload(workload);
      print(`${workload.name}: ${result.verdict}`);
      if (result.verdict === 'invalid') throw new Error(result.reasons.join('\n'));
      rows.push(rowOf(workload, result));
    }
    return `Five real processes of \`bin/raft-node\`, with data directories, get ${rate} requests per second from ${4 * nodes.length} clients for ${timeLimitSeconds} s,
with partitions and kills every ${intervalSeconds} s. The benchmark fails if a history is invalid, and demands linearizability or
strict serializability where it can be checked. One node could make ids alone, but raftwright takes them from the
log, so a node that is cut off has none.

${summaryTable([head, ...rows], summaryColumns, print)}`;
  },
};

function runWorkload(workload: WorkloadDefinition): Promise<HarnessResult> {
  return runOnce({
    workload,
    consistencyModels: workload.consistencyModels.filter((model) => models.includes(model)),
    bin: repositoryFile('bin/raft-node'),
    args: (dataDirectory) => ['--machine', workload.name, '--data-dir', dataDirectory],
    nodes,
    timeLimitSeconds,
    rate,
    latency: { meanMs: 0, distribution: 'constant' },
    faults,
    nemesisIntervalSeconds: intervalSeconds,
    quietSeconds: 3,
    seed,
  });
}

function rowOf(
  { name }: WorkloadDefinition,
  { verdict, statistics, bound }: HarnessResult,
): string[] {
  const { all, messages } = statistics;
  const share = bound.attainable === 0 ? 0 : bound.attained / bound.attainable;
  return [
    name,
    verdict,
    formatNumber(all.invoked),
    formatNumber(bound.attainable),
    (Math.floor(1000 * share) / 1000).toFixed(3),
    all.latencyMs === null ? '–' : `${formatNumber(all.latencyMs.median, 1)} ms`,
    all.latencyMs === null ? '–' : `${formatNumber(all.latencyMs.p99)} ms`,
    formatNumber(messages.serverMessagesPerOperation, 1),
  ];
}
