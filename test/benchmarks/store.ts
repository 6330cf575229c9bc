/** Compares the store with etcd: three members each, in turns, first without and then with TLS and users. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Benchmark, formatNumber, formatRange, median, setting, table } from './benchmark.ts';
import { findEtcd, type Program } from './go-programs.ts';
import { settle } from './settle.ts';
import { raftwrightCommand, StoreCluster } from './store-cluster.ts';
import { StoreLoad } from './store-load.ts';
import { type MeasuredRound, mainThreadTable, type Result, resultTable } from './store-results.ts';
import { type Dataset, datasets, type StoreWorkload } from './store-workloads.ts';

const runs = 3;

/** A 99th percentile needs more operations, so a round at a fixed rate is this many times as long. */
const pacedRoundFactor = 3;

interface Settings {
  /** The seed for keys and values. */
  readonly seed: number;
  /** Multiplies the numbers of keys. */
  readonly scale: number;
  readonly roundMs: number;
  readonly etcd: Program;
  readonly print: (line: string) => void;
}

/** The time of a fill, and the sizes of one member right after it. */
interface Fill {
  readonly dataset: Dataset;
  readonly ms: number;
  readonly directoryBytes: number;
  readonly stateBytes: number;
  readonly memoryBytes: number;
}

/** A program, with its measurements from all runs. */
interface MeasuredProgram extends Program {
  readonly fills: Fill[];
  readonly rounds: (MeasuredRound & { readonly workload: StoreWorkload })[];
}

type Comparison = readonly [own: MeasuredProgram, peer: MeasuredProgram];

interface RunningStore extends MeasuredProgram {
  readonly cluster: StoreCluster;
  readonly load: StoreLoad;
}

const keysOf = ({ keys }: Dataset, { scale }: Settings): number => Math.ceil(keys * scale);

async function fill(
  { cluster, load, fills }: RunningStore,
  dataset: Dataset,
  settings: Settings,
): Promise<void> {
  const [keys, { sizes }] = [keysOf(dataset, settings), dataset];
  const { elapsedMs } = await load.run({ name: 'fill', seed: settings.seed, keys, sizes });
  fills.push({
    dataset,
    ms: elapsedMs,
    directoryBytes: cluster.diskBytes(),
    stateBytes: cluster.diskBytes((path) => !/\.wal$|^member\/wal\/|^reserve\//.test(path)),
    memoryBytes: cluster.memoryBytes,
  });
  await settle(cluster);
}

/**
 * A round ends when the members are idle again, so that a store's background work counts as its own
 * CPU time, and does not slow the other store.
 */
async function runRound(
  { cluster, load }: RunningStore,
  { sizes }: Dataset,
  workload: StoreWorkload,
  ms: number,
): Promise<MeasuredRound> {
  const { cpuMs: startCpuMs, mainThreadsMs: before } = cluster;
  const round = await load.run({ ...workload, sizes, ms });
  const { memoryBytes } = cluster;
  const cpuMs = (await settle(cluster)) - startCpuMs;
  const mainThreadsMs = cluster.mainThreadsMs.map((after, at) => after - (before[at] as number));
  return { cpuMs, mainThreadsMs, memoryBytes, ...round };
}

async function runDataset(
  sides: readonly RunningStore[],
  dataset: Dataset,
  settings: Settings,
): Promise<void> {
  const { roundMs, print } = settings;
  for (const side of sides) await fill(side, dataset, settings);
  for (const workload of dataset.workloads) {
    // The first round only warms the members up.
    for (const side of sides) await runRound(side, dataset, workload, roundMs);
    for (const side of sides) {
      const ms = workload.perSecond ? pacedRoundFactor * roundMs : roundMs;
      const round = await runRound(side, dataset, workload, ms);
      side.rounds.push({ ...round, workload });
      const done = `${round.waitsMs.length} in ${formatNumber(round.elapsedMs)} ms, ${round.cpuMs} ms of CPU time`;
      print([`${workload.name}: ${side.name}: ${done}`, ...new Set(round.failures)].join('; '));
    }
  }
  for (const { load, cluster } of sides) {
    await load.run({ name: 'empty' });
    await settle(cluster);
  }
}

/** Runs all workloads on a new cluster of each program. */
async function runOnce(programs: Comparison, settings: Settings, hasTls: boolean): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-store-'));
  const clusters: StoreCluster[] = [];
  const sides: RunningStore[] = [];
  try {
    for (const [at, program] of programs.entries()) {
      const command = [...program.command, '--quota-backend-bytes', String(2 ** 36)];
      const cluster = await StoreCluster.start(command, join(directory, `${at}`), 3, hasTls);
      clusters.push(cluster);
      sides.push({ ...program, cluster, load: new StoreLoad(cluster) });
    }
    for (const dataset of datasets) await runDataset(sides, dataset, settings);
  } finally {
    for (const { load } of sides) load.close();
    for (const cluster of clusters) await cluster.stop();
    rmSync(directory, { recursive: true, force: true });
  }
}

async function compare(settings: Settings, count: number, hasTls: boolean): Promise<Comparison> {
  const programs: Comparison = [
    { name: 'raftwright', command: raftwrightCommand, fills: [], rounds: [] },
    { ...settings.etcd, fills: [], rounds: [] },
  ];
  for (let run = 0; run < count; run++)
    await runOnce(programs, { ...settings, seed: settings.seed + run }, hasTls);
  return programs;
}

const resultsOf = ([own, peer]: Comparison): readonly Result[] =>
  datasets
    .flatMap(({ workloads }) => workloads)
    .map((workload) => ({
      name: workload.name,
      isPaced: workload.perSecond !== undefined,
      own: own.rounds.filter((round) => round.workload === workload),
      peer: peer.rounds.filter((round) => round.workload === workload),
    }));

const valuesOf = (dataset: Dataset, settings: Settings): string =>
  dataset.keys === 0
    ? 'none'
    : `${formatNumber(keysOf(dataset, settings))} of ${formatRange(dataset.sizes)} bytes`;

function workloadTable(settings: Settings): string {
  const rows = datasets.flatMap((dataset) =>
    dataset.workloads.map((it) => [it.name, it.operation, it.clients, valuesOf(dataset, settings)]),
  );
  return table([['workload', 'one operation', 'clients', 'values at the start'], ...rows]);
}

function fillTable(programs: Comparison, settings: Settings): string {
  const rowOf = (dataset: Dataset): string[] => {
    const both = programs.map(({ fills }) => fills.filter((it) => it.dataset === dataset));
    const seconds = both.map((fills) => fills.map(({ ms }) => ms / 1000));
    const sizes = (['directoryBytes', 'stateBytes', 'memoryBytes'] as const).map((size) =>
      both.map((fills) => formatNumber(median(fills.map((it) => it[size] / 1e6)))).join(' / '),
    );
    return [
      valuesOf(dataset, settings),
      seconds.map((it) => formatRange(it, 1)).join(' / '),
      ...sizes,
    ];
  };
  const head = ['values', 'seconds', 'directory, MB', 'without log and reserve, MB', 'memory, MB'];
  return table([head, ...datasets.filter(({ keys }) => keys > 0).map(rowOf)]);
}

export const store: Benchmark = {
  name: 'store',
  title: 'The store',
  async measure(print) {
    const settings: Settings = {
      seed: Math.ceil(setting('SEED', 1)),
      scale: setting('SCALE', 1),
      roundMs: Math.ceil(setting('ROUND_MS', 5000)),
      etcd: findEtcd(),
      print,
    };
    const plain = await compare(settings, runs, false);
    const results = resultsOf(plain);
    print(resultTable(results));
    print(
      `The busiest main thread, which limits members on dedicated machines:\n${mainThreadTable(results)}`,
    );
    print(
      `Filling the stores, with the sizes of one member afterwards:\n${fillTable(plain, settings)}`,
    );
    const secured = resultsOf(await compare(settings, 1, true));
    print(`With mutual TLS, as a user with a password:\n${resultTable(secured)}`);
    return `Each store has three members, which sync each write to disk, and share the CPUs with etcd's Go client. Reads are
linearizable. Values compress about as well as Kubernetes' objects.

${workloadTable(settings)}

Each of ${runs} runs starts new members. The stores alternate: a round of ${formatNumber(settings.roundMs / 1000, 1)} s warms them up, and a second one is measured.
Speed means throughput, except in *steady*: there it is the p99 latency from each operation's scheduled start, in a round ${pacedRoundFactor} times as long.
CPU time is per operation, summed over all members, and includes background work and compactions. It is the better
guide, because the clients' own work limits the ratio of speed.

Each pair of values is raftwright / ${settings.etcd.name}. A ratio above 1 means that raftwright is better. Ratios show the range over
the runs. The longest latency and the memory per member are maxima; the rest are medians.

${resultTable(results)}

The command also prints results for TLS, disk space and the main thread. \`ETCD\` may name another etcd. The settings were
\`SEED=${settings.seed} SCALE=${settings.scale} ROUND_MS=${settings.roundMs}\`; the scale multiplies the number of values.`;
  },
};
