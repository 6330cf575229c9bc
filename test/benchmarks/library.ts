/** Compares `startNode` with hashicorp/raft: throughput, memory and failover. `ROUNDS` sets the runs of each. */

import { spawn } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { type Benchmark, formatNumber, median, setting, table } from './benchmark.ts';
import { alternate, comparisonCells, type Metric } from './comparison.ts';
import { CounterCluster, type Load } from './counter-cluster.ts';
import { buildHashicorpCounter } from './go-programs.ts';

const loadMs = 2000;
const busyLoopsPerCore = 2;

const load = (kind: Load['kind'], callers: number, bytes = 100): Load => ({
  kind,
  callers,
  bytes,
  ms: loadMs,
});

const rate = (name: string): Metric => ({ name, digits: 0, better: 'higher' });
const cost = (name: string, digits = 0): Metric => ({ name, digits, better: 'lower' });

type Results = readonly (readonly [Metric, number])[];

async function warmUp(cluster: CounterCluster): Promise<void> {
  for (const each of [load('write', 64), load('write', 1), load('read', 16)])
    await cluster.run(each);
}

async function perSecond(
  cluster: CounterCluster,
  ...args: Parameters<CounterCluster['run']>
): Promise<number> {
  const { count, seconds } = await cluster.run(...args);
  return count / seconds;
}

/** The shell loops end by themselves if this process dies. */
async function onBusyHost<Result>(measure: () => Promise<Result>): Promise<Result> {
  const loops = Array.from({ length: busyLoopsPerCore * availableParallelism() }, () =>
    spawn('sh', ['-c', 'while kill -0 $PPID; do :; done'], { stdio: 'ignore' }),
  );
  return measure().finally(() => {
    for (const loop of loops) loop.kill();
  });
}

async function runShared(cluster: CounterCluster): Promise<Results> {
  const results: [Metric, number][] = [];
  const leader = await cluster.leader();
  const startMebibytes = leader.residentMebibytes;
  await warmUp(cluster);
  for (const kind of ['write', 'read'] as const) {
    for (const callers of [1, 16, 256]) {
      const { count, seconds, p99Ms } = await cluster.run(load(kind, callers));
      results.push([rate(`${kind}s per second, concurrency ${callers}`), count / seconds]);
      if (callers === 256) results.push([cost('the same: p99 latency, ms', 1), p99Ms]);
    }
  }
  const endMebibytes = leader.residentMebibytes;
  const busy = await onBusyHost(() => perSecond(cluster, load('write', 1)));
  const large = await perSecond(cluster, load('write', 16, 10_000));
  return [
    ...results,
    [rate('writes per second on a busy host, concurrency 1'), busy],
    [rate('writes of 10 kB per second, concurrency 16'), large],
    [cost("the leader's memory at startup, MiB"), startMebibytes],
    [cost('the same after the loads of 100 bytes'), endMebibytes],
    [cost('from killing the leader to the next write, ms'), await cluster.failOver()],
  ];
}

/** The loads that only raftwright runs: hashicorp/raft does not forward commands, and leaves TLS to its user. */
async function runOwn(command: readonly string[], rounds: number): Promise<string> {
  const measure = (hasTls: boolean, at: 'leader' | 'follower'): Promise<string> =>
    CounterCluster.use(command, hasTls, async (cluster) => {
      await warmUp(cluster);
      const rates: number[] = [];
      while (rates.length < rounds) rates.push(await perSecond(cluster, load('write', 256), at));
      return formatNumber(median(rates));
    });
  const [atFollower, withTls] = [await measure(false, 'follower'), await measure(true, 'leader')];
  return `With 256 callers, raftwright serves ${atFollower} writes per second at a follower, and ${withTls} at the leader with TLS.`;
}

export const library: Benchmark = {
  name: 'library',
  title: 'The library and hashicorp/raft',
  async measure(print) {
    const rounds = Math.ceil(setting('ROUNDS', 3));
    const peer = buildHashicorpCounter();
    const child = fileURLToPath(new URL('counter-child.ts', import.meta.url));
    const commands = { own: [process.execPath, child], peer: [peer.bin] };
    const runs = await alternate(rounds, async (side, round) => {
      const results = await CounterCluster.use(commands[side], false, runShared);
      print(`round ${round}, ${side}: ${results.map(([, it]) => formatNumber(it, 1)).join('; ')}`);
      return results;
    });
    const rows = (runs.own[0] ?? []).map(([metric], at) => {
      const valuesIn = (all: Results[]): number[] => all.map((it) => it[at]?.[1] ?? Number.NaN);
      const samples = { own: valuesIn(runs.own), peer: valuesIn(runs.peer) };
      return [metric.name, ...comparisonCells(metric, samples)];
    });
    return `Three processes replicate a counter, with \`startNode\` or with hashicorp/raft ${peer.raftVersion} and raft-wal, built with Go ${peer.goVersion}.
Both have default timeouts, and fsync before they acknowledge. Callers run in the leader's process, commands have 100 bytes,
and reads are linearizable. Each load lasts ${loadMs / 1000} s, after a warm-up of ${(3 * loadMs) / 1000} s. A busy host runs ${busyLoopsPerCore} busy loops per core.
The results are medians of ${rounds} alternating rounds. A ratio above 1 means that raftwright is better.

${table([['', 'raftwright', 'hashicorp/raft', 'ratio'], ...rows])}

${await runOwn(commands.own, rounds)}`;
  },
};
