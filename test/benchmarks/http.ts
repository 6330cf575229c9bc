/** Measures how abusive clients of the metrics server affect clients of the cluster. */

import { fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { type Answer, LiveCluster } from '../maelstrom/live-cluster.ts';
import { type Benchmark, firstMessageOf, formatNumber, median, table } from './benchmark.ts';
import { cpuMsOf } from './cpu-time.ts';
import { type Abuse, abuses } from './http-abuse.ts';

const nodeCount = 3;
const perSecond = 300;
const phaseSeconds = 1;
const rounds = 3;

/** A quiet phase has only the scraper. In an "elsewhere" phase, the abuse targets servers outside the cluster. */
type Phase = 'quiet' | Abuse | `${Abuse} elsewhere`;

interface Measurement {
  /** The latencies of successful operations, by round. */
  readonly rounds: number[][];
  operations: number;
  /** The number of scrapes by the well-behaved client, and how many of them were answered in time. */
  scrapes: number;
  answeredScrapes: number;
  /** The number of abusive requests. */
  abused: number;
  /** The CPU time of all nodes during `elapsedMs`. */
  nodesCpuMs: number;
  elapsedMs: number;
}

export const http: Benchmark = {
  name: 'http',
  title: 'A metrics server under abuse',
  async measure(print) {
    const phases = new Map<Phase, Measurement>();
    const bystander = fork(fileURLToPath(new URL('http-bystander.ts', import.meta.url)));
    const elsewhere = await firstMessageOf<readonly number[]>(bystander, 'the bystander');
    const live = await LiveCluster.start({
      nodeCount,
      latency: { meanMs: 0, distribution: 'constant' },
      args: ['--metrics-port', '0'],
    });
    try {
      await live.wait(1000);
      const ports = live.metricsPorts;
      for (let round = 0; round < rounds; round++) {
        for (const abuse of abuses) {
          // Run the three phases back to back, because the machine's speed drifts.
          for (const phase of ['quiet', `${abuse} elsewhere`, abuse] as const) {
            const measured = phases.get(phase) ?? emptyMeasurement();
            phases.set(phase, measured);
            const abused = phase === 'quiet' ? [] : phase === abuse ? ports : elsewhere;
            await measure(live, ports, { abuse, ports: abused }, measured);
          }
          print(`${abuse}: ${phases.get(abuse)?.abused} so far`);
        }
      }
    } finally {
      bystander.kill();
      await live.stop();
    }
    return describe(phases, live.elections.length - 1, print);
  },
};

function emptyMeasurement(): Measurement {
  return {
    rounds: [],
    operations: 0,
    scrapes: 0,
    answeredScrapes: 0,
    abused: 0,
    nodesCpuMs: 0,
    elapsedMs: 0,
  };
}

async function measure(
  live: LiveCluster,
  ports: readonly number[],
  abused: { readonly abuse: Abuse; readonly ports: readonly number[] },
  measured: Measurement,
): Promise<void> {
  const abuser = abused.ports.length === 0 ? null : startAbuser(abused.abuse, abused.ports);
  await live.wait(300);
  const latenciesMs: number[] = [];
  measured.rounds.push(latenciesMs);
  live.onAnswer = ({ type, invokedMs, answeredMs, reply }: Answer) => {
    measured.operations++;
    if (reply?.type === `${type}_ok`) latenciesMs.push(answeredMs - invokedMs);
  };
  const [startMs, startCpuMs] = [performance.now(), cpuMs(live)];
  const stopLoad = live.load(perSecond, ['read', 'write']);
  const stopScraping = scrape(ports, measured);
  await live.wait(phaseSeconds * 1000);
  measured.nodesCpuMs += cpuMs(live) - startCpuMs;
  measured.elapsedMs += performance.now() - startMs;
  stopLoad();
  await stopScraping();
  await live.wait(200);
  live.onAnswer = () => {};
  measured.abused += (await abuser?.()) ?? 0;
}

function cpuMs(live: LiveCluster): number {
  return live.processes.pids.reduce<number>((sum, pid) => sum + cpuMsOf(pid), 0);
}

/** The mean CPU utilization of a node, as a fraction of one core. */
function cpuUtilization({ nodesCpuMs, elapsedMs }: Measurement): number {
  return nodesCpuMs / elapsedMs / nodeCount;
}

/** @returns a function that stops the abusive client, and resolves to its request count */
function startAbuser(abuse: Abuse, ports: readonly number[]): () => Promise<number> {
  const program = fileURLToPath(new URL('http-abuse.ts', import.meta.url));
  const child = fork(program, [abuse, ...ports.map(String)], { stdio: 'inherit' });
  const count = firstMessageOf<number>(child, 'the abuser');
  return () => {
    child.send('stop');
    return count;
  };
}

/** Scrapes all nodes twice per second. */
function scrape(ports: readonly number[], measured: Measurement): () => Promise<void> {
  const open = new Set<Promise<void>>();
  const scrapeOnce = async (port: number): Promise<void> => {
    measured.scrapes++;
    try {
      const signal = AbortSignal.timeout(1000);
      const response = await fetch(`http://127.0.0.1:${port}/metrics`, { signal });
      if ((await response.text()).includes('raft_is_leader')) measured.answeredScrapes++;
    } catch {
      // The scrape timed out, or the connection was refused.
    }
  };
  const timer = setInterval(() => {
    for (const port of ports) {
      const request: Promise<void> = scrapeOnce(port).finally(() => open.delete(request));
      open.add(request);
    }
  }, 500);
  return async () => {
    clearInterval(timer);
    await Promise.all(open);
  };
}

/**
 * Ratios are medians over adjacent phases. The ratio to quiet phases includes the CPU time of the abusive client; the
 * ratio to "elsewhere" phases isolates the cost to the nodes. "CPU" is each node's additional utilization of one core.
 *
 * Pipelined requests are expensive, because Node.js parses all that arrive in one write, although
 * the server closes the connection at the first excess one.
 */
function describe(
  phases: ReadonlyMap<Phase, Measurement>,
  elections: number,
  print: (line: string) => void,
): string {
  const of = (phase: Phase): Measurement => phases.get(phase) ?? emptyMeasurement();
  const quiet = of('quiet');
  const rows = abuses.map((abuse) => {
    const [here, elsewhere] = [of(abuse), of(`${abuse} elsewhere`)];
    const ratioToElsewhere = ratio(here, elsewhere, median);
    const ok = here.rounds.flat().length;
    return [
      descriptions[abuse],
      `${formatNumber(here.abused / (rounds * phaseSeconds))} a second`,
      `${formatNumber(ok)} of ${formatNumber(here.operations)}`,
      `${formatNumber(median(here.rounds.flat()), 2)} ms`,
      formatNumber(ratio(here, quiet, median), 2),
      formatNumber(ratioToElsewhere, 2),
      `${formatNumber(p99(here.rounds.flat()), 1)} ms`,
      formatNumber(ratio(here, quiet, p99), 2),
      formatNumber(ratio(here, elsewhere, p99), 2),
      percent(here, elsewhere),
      `${formatNumber(here.answeredScrapes)} of ${formatNumber(here.scrapes)}`,
    ];
  });
  const head = [
    'abuse',
    'how often',
    'ok',
    'median',
    'median ÷ quiet',
    'ratio of median',
    'p99',
    'p99 ÷ quiet',
    'ratio of p99',
    'CPU',
    'scrapes answered',
  ];
  const quietMs = quiet.rounds.flat();
  print(
    `quiet: median ${formatNumber(median(quietMs), 2)} ms, p99 ${formatNumber(p99(quietMs), 1)} ms`,
  );
  print(`quiet: a node uses ${formatNumber(100 * cpuUtilization(quiet))} % of a CPU`);
  return `${nodeCount} nodes with their logs on disk serve ${perSecond} operations per second, half of them reads, while another process abuses
their metrics ports. The ratios compare the clients' latency with a control run, in which an unrelated server on
the machine gets the same traffic. They are medians of ${rounds} rounds of ${phaseSeconds} s. A scraper asks each node twice a second, and waits 1 s at most.
Elections during the benchmark: ${elections}.

${table([head, ...rows])}`;
}

function percent(here: Measurement, elsewhere: Measurement): string {
  return `${formatNumber(100 * (cpuUtilization(here) - cpuUtilization(elsewhere)), 1)} %`;
}

/** The median of the per-round ratios of a statistic between two phases. */
function ratio(
  here: Measurement,
  reference: Measurement,
  statistic: (values: readonly number[]) => number,
): number {
  // There is a quiet phase for each abuse, and those of all rounds are in one list.
  const each = reference.rounds.length / here.rounds.length;
  const ratios = here.rounds.map((values, round) => {
    const others = reference.rounds.slice(round * each, (round + 1) * each).flat();
    return statistic(values) / statistic(others);
  });
  return median(ratios.filter((value) => !Number.isNaN(value)));
}

function p99(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.floor(0.99 * values.length)] ?? Number.NaN;
}

const descriptions: { readonly [A in Abuse]: string } = {
  slow: 'send a header, a byte at a time, on 200 connections per node',
  unread: 'request all metrics repeatedly, and never read the responses',
  huge: 'send URLs, headers and bodies of a megabyte',
  malformed: 'send malformed HTTP',
  churn: 'connect and hang up',
  pipelined: 'send 500 requests at once, without waiting',
};
