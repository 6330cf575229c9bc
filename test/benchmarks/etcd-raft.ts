/**
 * Compares `bin/lin-kv` with a Go node on etcd-io/raft: speed, messages, availability, memory and startup time.
 *
 * `ROUNDS` sets the number of runs of each program for each load. `RUN_SECONDS` sets the duration of a Maelstrom run,
 * and caps that of a closed loop.
 */

import { execFileSync } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { linKv } from '../../src/lab/check/workloads/lin-kv.ts';
import { repositoryFile } from '../support/process.ts';
import { type Benchmark, formatNumber, type Report, setting, table } from './benchmark.ts';
import { runClosedLoop } from './closed-loop.ts';
import { alternate, comparisonCells, type Metric } from './comparison.ts';
import { buildEtcdRaftNode } from './go-programs.ts';
import { runOnce } from './harness-run.ts';
import { missingMaelstrom, runMaelstrom } from './maelstrom-run.ts';

const warmUpSeconds = 3;
const maxClosedLoopSeconds = 4;
const partitionSeconds = 15;
const partitionRate = 100;

/**
 * With these seeds, a run has each of Jepsen's four partition shapes once, for 2 to 4 s. The ring is not the first, so
 * that the nodes can elect a leader before it.
 */
const partitionRuns = [
  { nodeCount: 3, seed: 6697 },
  { nodeCount: 5, seed: 1071 },
];

const metrics = {
  perSecond: { name: 'operations per second', digits: 0, better: 'higher' },
  operations: { name: 'operations', digits: 0, better: 'higher' },
  medianMs: { name: 'median latency, ms', digits: 1, better: 'lower' },
  p99Ms: { name: 'p99 latency, ms', digits: 1, better: 'lower' },
  messagesPerOperation: { name: 'messages per operation', digits: 1, better: 'lower' },
  answeredPercent: { name: 'answered, %', digits: 1, better: 'higher' },
  outageMs: { name: 'longest outage, ms', digits: 0, better: 'lower' },
  startupMs: { name: 'startup time, ms', digits: 0, better: 'lower' },
  startMebibytes: { name: 'memory at startup, MiB', digits: 0, better: 'lower' },
  endMebibytes: { name: 'memory afterwards, MiB', digits: 0, better: 'lower' },
} as const satisfies Record<string, Metric>;

type MetricName = keyof typeof metrics;

interface Load {
  readonly name: string;
  /** The load's rows on the benchmarks page. */
  readonly rows: readonly MetricName[];
  /** The labels of those rows that README.md shows too. */
  readonly readme: { readonly [Name in MetricName]?: string };
  readonly run: (bin: string) => Promise<{ readonly [Name in MetricName]?: number }>;
}

interface Settings {
  readonly rounds: number;
  readonly maelstromSeconds: number;
  readonly closedLoopSeconds: number;
}

/** The closed loops run first, because parsing Maelstrom's histories leaves garbage in the load generator's heap. */
function loadsOf({ maelstromSeconds, closedLoopSeconds: seconds }: Settings): readonly Load[] {
  const closedLoop = (clientCount: number): Pick<Load, 'name' | 'run'> => ({
    name: `closed loop, ${countOf(clientCount, 'client')}`,
    run: (bin) => runClosedLoop(bin, { nodeCount: 3, clientCount, warmUpSeconds, seconds }),
  });
  const maelstrom = (name: string, flags: string): Pick<Load, 'name' | 'run'> => ({
    name: `${name}: \`${flags}\``,
    run: async (bin) => runMaelstrom(bin, `${flags} --time-limit ${maelstromSeconds}`),
  });
  return [
    { ...closedLoop(1), rows: ['perSecond'], readme: {} },
    { ...closedLoop(10), rows: ['perSecond'], readme: {} },
    {
      ...closedLoop(100),
      rows: ['perSecond', 'startupMs', 'startMebibytes', 'endMebibytes'],
      readme: {
        perSecond: 'operations per second without Maelstrom, 3 nodes and 100 clients',
        endMebibytes: 'memory per node after that load, MiB',
      },
    },
    {
      ...maelstrom('few clients', '--node-count 3 --rate 2000 --concurrency 2n'),
      rows: ['operations', 'p99Ms'],
      readme: {},
    },
    {
      ...maelstrom('fixed rate', '--node-count 5 --rate 100 --concurrency 4n'),
      rows: ['medianMs', 'messagesPerOperation'],
      readme: {},
    },
    {
      ...maelstrom('saturation', '--node-count 5 --rate 2000 --concurrency 10n'),
      rows: ['operations', 'medianMs', 'p99Ms', 'messagesPerOperation'],
      readme: {
        operations: `Maelstrom, 5 nodes and 50 clients: operations in ${maelstromSeconds} s`,
        messagesPerOperation: 'the same: messages per operation',
      },
    },
    ...partitionRuns.map(
      ({ nodeCount, seed }): Load => ({
        name: `partitions, ${nodeCount} nodes`,
        rows: ['answeredPercent', 'outageMs'],
        readme:
          nodeCount === 3
            ? { outageMs: 'partitions of 3 nodes, including a ring: longest outage, ms' }
            : {},
        run: (bin) => runPartitions(bin, nodeCount, seed),
      }),
    ),
  ];
}

/**
 * Uses the test harness, because Maelstrom cannot give two programs the same partitions.
 *
 * @throws Error unless the run is valid, and has a majorities ring
 */
async function runPartitions(
  bin: string,
  nodeCount: number,
  seed: number,
): ReturnType<Load['run']> {
  let hasRing = false;
  const { verdict, reasons, bound, statistics } = await runOnce({
    workload: linKv,
    consistencyModels: [],
    bin,
    args: () => [],
    nodes: Array.from({ length: nodeCount }, (_, position) => `n${position}`),
    timeLimitSeconds: partitionSeconds,
    rate: partitionRate,
    latency: { meanMs: 0, distribution: 'constant' },
    faults: ['partition'],
    nemesisIntervalSeconds: 2,
    quietSeconds: 0,
    seed,
    print(line) {
      hasRing ||= line.includes('majorities-ring');
    },
  });
  if (verdict !== 'valid') throw new Error([bin, verdict, ...reasons].join(': '));
  if (!hasRing) throw new Error(`seed ${seed} gives no majorities ring; choose another`);
  return { answeredPercent: 100 * bound.attainedShare, outageMs: statistics.longestWithoutOkMs };
}

const countOf = (count: number, noun: string): string =>
  `${count} ${noun}${count === 1 ? '' : 's'}`;

async function compare(settings: Settings, print: (line: string) => void): Promise<Report> {
  const peer = buildEtcdRaftNode();
  const bins = { own: repositoryFile('bin/lin-kv'), peer: peer.bin };
  const names = { own: 'raftwright', peer: 'Go node' };
  // bin/lin-kv runs on the first node in PATH.
  const nodeVersion = execFileSync('node', ['--version'], { encoding: 'utf8' }).trim();
  const rows = [['load', 'result', names.own, names.peer, 'ratio']];
  const readmeRows = [['', names.own, names.peer, 'ratio']];
  for (const load of loadsOf(settings)) {
    const runs = await alternate(settings.rounds, async (side, round) => {
      const results = await load.run(bins[side]);
      const values = Object.entries(results).map(
        ([name, value]) => `${name} ${formatNumber(value, 1)}`,
      );
      print(`${load.name}, round ${round}, ${names[side]}: ${values.join(', ')}`);
      return results;
    });
    const cellsOf = (name: MetricName): string[] =>
      comparisonCells(metrics[name], {
        own: runs.own.map((results) => results[name] ?? Number.NaN),
        peer: runs.peer.map((results) => results[name] ?? Number.NaN),
      });
    for (const [at, name] of load.rows.entries())
      rows.push([at === 0 ? load.name : '', metrics[name].name, ...cellsOf(name)]);
    for (const [name, label] of Object.entries(load.readme))
      readmeRows.push([label, ...cellsOf(name as MetricName)]);
  }
  const method = `medians of ${countOf(settings.rounds, 'round')}. A ratio above 1 means that raftwright is better`;
  return {
    text: `The Go node, in \`test/benchmarks/etcd-raft-node\`, is this project's lin-kv node on etcd-io/raft ${peer.raftVersion}, built with Go ${peer.goVersion}.
It has pre-vote, batched ReadIndex, forwarding and retries, and keeps its whole log in memory. \`bin/lin-kv\` runs on
Node.js ${nodeVersion} with its defaults, so it also writes its log to a file, without fsync.

The programs alternate, and the results are ${method}.

${table(rows)}

- **Closed loop.** Three nodes run without Maelstrom, for ${settings.closedLoopSeconds} s after a warm-up of ${warmUpSeconds} s. Each client sends its next read, write or
  cas as soon as it has a reply. Startup ends when all nodes have answered \`init\`. Memory is the median node's RSS.
- **Maelstrom** runs the loads that have flags, for ${settings.maelstromSeconds} s each, including V8's warm-up. Every run must be valid. Messages are those
  between servers. At saturation, Maelstrom itself uses most of the CPU time: on two cores, it carries 4,000 to 5,000 messages per second.
- **Partitions.** The test harness sends ${partitionRate} requests per second for ${partitionSeconds} s. Both programs get the same partitions: each of Jepsen's
  four shapes, including the majorities ring, for 2 to 4 s. The share counts only [servable requests](testing/harness.md#servable-requests).
  An outage is a time in which no operation succeeds.

The command needs Go and [Maelstrom](../maelstrom/README.md#install-and-run), and takes about 15 minutes. \`ROUNDS=1 RUN_SECONDS=5\` shortens it.`,
    readme: `The node is [compared](docs/benchmarks.md#the-node-and-etcds-raft) with a Go node on etcd's Raft library, on ${availableParallelism()} cores and Node.js ${nodeVersion}.
The results are ${method}. \`make bench ARGS=etcd-raft\` repeats them.

${table(readmeRows)}`,
  };
}

export const etcdRaft: Benchmark = {
  name: 'etcd-raft',
  title: "The node and etcd's Raft",
  missingDependency: missingMaelstrom,
  measure(print) {
    const rounds = Math.ceil(setting('ROUNDS', 3));
    const maelstromSeconds = Math.ceil(setting('RUN_SECONDS', 15));
    const closedLoopSeconds = Math.min(maxClosedLoopSeconds, maelstromSeconds);
    // With this variable, Node.js parses all root certificates at each start, which would dominate the startup time.
    delete process.env['NODE_EXTRA_CA_CERTS'];
    return compare({ rounds, maelstromSeconds, closedLoopSeconds }, print);
  },
};
