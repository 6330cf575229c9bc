/**
 * Measures how long a cluster is unavailable after losing its leader, and counts spurious elections.
 */

import type { Latency } from '../../src/lab/model/network/latency.ts';
import { type Answer, LiveCluster } from '../maelstrom/live-cluster.ts';
import { type Benchmark, formatNumber, median, summaryTable } from './benchmark.ts';

const losses = ['killed', 'cut off'] as const;
type LeaderFailure = (typeof losses)[number];

const head = [
  'nodes',
  'latency',
  'leader',
  'times',
  'median, ms',
  'p90, ms',
  'longest, ms',
  'median in round trips',
  'full recovery: median, ms',
  'full recovery: longest, ms',
];

/** The columns of the summary table. The others appear only in the progress output. */
const summaryColumns = [
  'nodes',
  'latency',
  'leader',
  'median, ms',
  'longest, ms',
  'full recovery: median, ms',
];

interface Series {
  readonly nodeCount: number;
  readonly latency: Latency;
  readonly losses: readonly LeaderFailure[];
}

const constant = (meanMs: number): Latency => ({ meanMs, distribution: 'constant' });
const exponential = (meanMs: number): Latency => ({ meanMs, distribution: 'exponential' });

/** These series run sequentially, because failover without network latency is CPU-bound. */
const fast: readonly Series[] = [3, 5].flatMap((nodeCount) =>
  losses.map((loss) => ({ nodeCount, latency: constant(0), losses: [loss] })),
);
/** These series run concurrently, because they mostly wait. */
const slow: readonly Series[] = [
  constant(20),
  exponential(20),
  constant(100),
  exponential(100),
].map((latency) => ({ nodeCount: 3, latency, losses }));

/** The number of leader failures per series. */
const failuresPerSeries = 10;

const quietSeconds = 15;
const quiet: readonly Latency[] = [constant(0), ...slow.map(({ latency }) => latency)];

/** Writes per second at each node: enough to time the recovery, without loading the cluster. */
const writesPerSecond = { fast: 100, slow: 20 };

/** The base pause between two leader failures. 10 round trips are added, so that nodes can measure RTTs again. */
const pauseMs = 1000;

/** The timeout for a failover or a recovery. */
const timeoutMs = 20_000;

export const failover: Benchmark = {
  name: 'failover',
  title: 'Failover',
  async measure(print) {
    const found: Outages[] = [];
    for (const series of fast) found.push(await measure(series));
    found.push(...(await Promise.all(slow.map(measure))));
    const rows = [...fast, slow].flat().map((series, at) => {
      const { outagesMs = [], recoveriesMs = [] } = found[at] ?? {};
      const row = rowOf(series, outagesMs, recoveriesMs);
      print(`${row.join(', ')}: ${outagesMs.map((ms) => formatNumber(ms)).join(' ')}`);
      return row;
    });
    const elections = await Promise.all(quiet.map(countSpuriousElections));
    print(
      quiet.map((latency, at) => `${describe(latency)}: ${elections[at]} elections`).join('\n'),
    );
    return `The leader of a cluster of real processes is killed or cut off, ${failuresPerSeries} times for each row. The table shows the time
until another node answers a new write. Each node gets ${writesPerSecond.fast} writes per second, or ${writesPerSecond.slow} with latency. *Full recovery* is the
time from the return of the lost node until every node has answered a write.

${summaryTable([head, ...rows], summaryColumns, print)}

Three nodes also run for ${quietSeconds} s without a failure, at each of these latencies. Elections in those runs: ${formatNumber(elections.reduce((sum, count) => sum + count))}.`;
  },
};

interface Outages {
  /** The time from the leader failure until another node acknowledges a write that was invoked after it. */
  readonly outagesMs: number[];
  /** The time from the restart or reconnection of the old leader until every node has answered a write. */
  readonly recoveriesMs: number[];
}

async function measure({ nodeCount, latency, losses }: Series): Promise<Outages> {
  const live = await LiveCluster.start({ nodeCount, latency });
  const outagesMs: number[] = [];
  const recoveriesMs: number[] = [];
  try {
    const perSecond = writesPerSecond[latency.meanMs === 0 ? 'fast' : 'slow'];
    live.load(perSecond * nodeCount, ['write']);
    for (let time = 0; time < failuresPerSeries; time++) {
      // Vary the phase of each failure relative to the heartbeats.
      await live.wait(pauseMs + 20 * latency.meanMs + time * 7);
      const loss = losses[time % losses.length] ?? 'killed';
      outagesMs.push(await timeUntilSettled(live, failLeader(live, loss)));
      if (loss === 'killed') live.processes.startAll();
      else live.network.heal();
      recoveriesMs.push(await timeUntilSettled(live, live.settle(live.nodes)));
    }
  } finally {
    await live.stop();
  }
  return { outagesMs, recoveriesMs };
}

/** Returns the time until the promise settles, capped at `timeoutMs`. */
async function timeUntilSettled(live: LiveCluster, promise: Promise<unknown>): Promise<number> {
  const { nowMs } = live;
  await Promise.race([promise, live.wait(timeoutMs)]);
  return live.nowMs - nowMs;
}

/** Kills or isolates the leader. Resolves when another node acknowledges a write that was invoked afterwards. */
function failLeader(live: LiveCluster, loss: LeaderFailure): Promise<Answer> {
  const { leader, nowMs } = live;
  if (loss === 'killed') live.processes.kill([leader]);
  else live.isolate(leader);
  return new Promise((resolve) => {
    live.onAnswer = (answer) => {
      const isAfter = answer.invokedMs > nowMs && answer.node !== leader;
      if (isAfter && answer.reply?.type === 'write_ok') resolve(answer);
    };
  });
}

/** Counts the elections after the first, in a cluster without faults. */
async function countSpuriousElections(latency: Latency): Promise<number> {
  const live = await LiveCluster.start({ nodeCount: 3, latency });
  try {
    const before = live.elections.length;
    live.load(20, ['write']);
    await live.wait(quietSeconds * 1000);
    return live.elections.length - before;
  } finally {
    await live.stop();
  }
}

function rowOf(
  { nodeCount, latency, losses }: Series,
  outagesMs: readonly number[],
  recoveriesMs: readonly number[],
): string[] {
  const sorted = outagesMs.toSorted((a, b) => a - b);
  const p90 = sorted[Math.ceil(0.9 * sorted.length) - 1] ?? Number.NaN;
  const roundTripMs = 2 * latency.meanMs;
  const middle = median(sorted);
  return [
    String(nodeCount),
    describe(latency),
    losses.join(' or '),
    String(outagesMs.length),
    formatNumber(middle),
    formatNumber(p90),
    formatNumber(sorted.at(-1) ?? Number.NaN),
    roundTripMs === 0 ? '' : formatNumber(middle / roundTripMs, 1),
    formatNumber(median(recoveriesMs)),
    formatNumber(Math.max(...recoveriesMs)),
  ];
}

function describe({ meanMs, distribution }: Latency): string {
  return meanMs === 0 ? 'none' : `${meanMs} ms, ${distribution}`;
}
