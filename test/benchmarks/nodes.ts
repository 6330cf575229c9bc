/** Measures the throughput and the latency of whole nodes, as processes in the test harness. */

import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { repositoryFile } from '../support/process.ts';
import { type Benchmark, formatNumber, median, table } from './benchmark.ts';
import { DrivenCluster, type LoadResults, type Mix } from './driven-cluster.ts';

const mixes: readonly Mix[] = ['mixed', 'writes'];
const nodeCounts = [3, 5];

/** Enough clients to saturate a node. */
const clientsPerNode = 100;

const warmUpSeconds = 2;
const saturatedSeconds = 4;
const openLoopSeconds = 3;
const openLoopFractions = [0.5, 0.9];

interface Measurement {
  readonly nodeCount: number;
  readonly mix: Mix;
  readonly saturated: LoadResults;
  /** The results at each fraction of the saturation throughput. */
  readonly openLoop: readonly LoadResults[];
  /** The same load on nodes that do nothing. */
  readonly idle: LoadResults;
}

async function measureCluster(nodeCount: number, mix: Mix): Promise<Measurement> {
  const linKv = { nodeCount, bin: repositoryFile('bin/lin-kv'), args: ['--in-memory'] };
  const bareLoop = fileURLToPath(new URL('loop-child.ts', import.meta.url));
  const noOpNodes = { nodeCount, bin: process.execPath, args: [bareLoop, 'bare'] };
  const concurrency = clientsPerNode * nodeCount;
  const load = { mix, rate: Number.POSITIVE_INFINITY, concurrency };

  const idleCluster = new DrivenCluster(noOpNodes);
  await idleCluster.start();
  await idleCluster.run({ ...load, seconds: 1 });
  const idle = await idleCluster.run({ ...load, seconds: warmUpSeconds });
  await idleCluster.stop();

  const cluster = new DrivenCluster(linKv);
  await cluster.start();
  await cluster.run({ ...load, seconds: warmUpSeconds });
  const saturated = await cluster.run({ ...load, seconds: saturatedSeconds });
  const openLoop: LoadResults[] = [];
  for (const fraction of openLoopFractions) {
    const rate = fraction * saturated.operationsPerSecond;
    openLoop.push(await cluster.run({ ...load, rate, seconds: openLoopSeconds }));
  }
  await cluster.stop();
  return { nodeCount, mix, saturated, openLoop, idle };
}

async function measure(print: (line: string) => void): Promise<string> {
  const results: Measurement[] = [];
  for (const nodeCount of nodeCounts) {
    for (const mix of mixes) {
      const measured = await measureCluster(nodeCount, mix);
      results.push(measured);
      print([...saturationRow(measured), ...latencyRow(measured)].join('  '));
    }
  }
  return text(results);
}

const saturationHead = [
  'nodes',
  'operations',
  'op/s',
  'leader µs/op',
  'follower µs/op',
  'harness µs/op',
  'harness, % of one CPU',
  'op/s, if alone on the CPUs',
  'messages/op',
  'harness alone, op/s',
  'harness alone : with nodes',
];

/**
 * The rate "if alone on the CPUs" is derived from the combined CPU time per operation of the harness and the nodes.
 * The test harness has one thread, and does not limit the nodes while it uses less than
 * one CPU.
 */
function saturationRow({ nodeCount, mix, saturated, idle }: Measurement): string[] {
  const { operationsPerSecond, nodeCpuUs, harnessCpuUs, harnessShare, messagesPerOperation } =
    saturated;
  const [leader = 0, ...followers] = nodeCpuUs.toSorted((a, b) => b - a);
  const all = nodeCpuUs.reduce((sum, us) => sum + us, harnessCpuUs);
  return [
    String(nodeCount),
    mix,
    formatNumber(operationsPerSecond),
    formatNumber(leader, 1),
    formatNumber(median(followers), 1),
    formatNumber(harnessCpuUs, 1),
    formatNumber(100 * harnessShare),
    formatNumber((1e6 * availableParallelism()) / all),
    formatNumber(messagesPerOperation, 1),
    formatNumber(idle.operationsPerSecond),
    formatNumber(idle.operationsPerSecond / operationsPerSecond, 1),
  ];
}

const latencyHead = [
  'nodes',
  'operations',
  'saturated: median',
  'saturated: p99',
  ...openLoopFractions.flatMap((fraction) =>
    ['reached', 'median', 'p99'].map((what) => `${100 * fraction} % load: ${what}`),
  ),
  'unanswered',
];

/**
 * At saturation, the latency is the number of clients divided by the rate. Below it, no operation
 * starts while all clients wait, so the reached rate can be lower than the intended one.
 */
function latencyRow({ nodeCount, mix, saturated, openLoop }: Measurement): string[] {
  const loads = [saturated, ...openLoop];
  const latencies = (load: LoadResults): string[] =>
    [0.5, 0.99].map((fraction) => formatNumber(quantile(load, fraction), 1));
  const reached = ({ operationsPerSecond }: LoadResults): string =>
    `${formatNumber((100 * operationsPerSecond) / saturated.operationsPerSecond)} %`;
  return [
    String(nodeCount),
    mix,
    ...latencies(saturated),
    ...openLoop.flatMap((load) => [reached(load), ...latencies(load)]),
    String(loads.reduce((sum, { unanswered }) => sum + unanswered, 0)),
  ];
}

function quantile({ latenciesMs }: LoadResults, fraction: number): number {
  return latenciesMs[Math.floor(fraction * latenciesMs.length)] ?? Number.NaN;
}

function text(results: readonly Measurement[]): string {
  return `Processes of \`bin/lin-kv\`, with their logs in memory, share ${availableParallelism()} CPUs with the test harness. Each node has ${clientsPerNode} clients,
which send a request as soon as they have an answer. *Mixed* is the lin-kv workload, half of it reads. The
baseline, *harness alone*, has nodes that answer at once. CPU time includes the kernel.

${table([saturationHead, ...results.map(saturationRow)])}

Latency in milliseconds at the clients, at that rate and with random arrivals at half of it:

${table([latencyHead, ...results.map(latencyRow)])}`;
}

export const nodes: Benchmark = {
  name: 'nodes',
  title: 'Node throughput and latency',
  measure,
};
