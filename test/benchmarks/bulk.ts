/** Compares the CPU time that one member of the store and of etcd needs for operations on many keys. */

import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { repositoryFile } from '../support/process.ts';
import { type Benchmark, formatNumber, median, setting, table } from './benchmark.ts';
import { alternate } from './comparison.ts';
import { childrenCpuMs } from './cpu-time.ts';
import { buildEtcdutl, findEtcd } from './go-programs.ts';
import { settle } from './settle.ts';
import { raftwrightCommand, StoreCluster } from './store-cluster.ts';
import { type LoadRequest, StoreLoad } from './store-load.ts';

const smallFill = { name: 'fill', seed: 1, keys: 100_000, sizes: [100, 300] } as const;
const largeFill = { name: 'fill', seed: 1, keys: 20_000, sizes: [10_000, 10_000] } as const;

/** Reads are short, so they are repeated. */
const reads = 5;

/** The commands of a store. */
interface Commands {
  readonly serve: readonly string[];
  readonly serveWithBudget: readonly string[];
  readonly restore: readonly string[];
}

/** The CPU time of each operation, in milliseconds. */
type Times = Map<string, number>;

type Step = readonly [operation: string, request: LoadRequest, repetitions?: number];

/** A member without peers sends no heartbeats, so it is idle only if it uses almost no CPU time. */
const settleAlone = (cluster: StoreCluster): Promise<number> => settle(cluster, undefined, 30);

/** Runs the steps on a new member. Each lasts until the member is idle again. */
async function timeSteps(
  serve: readonly string[],
  directory: string,
  steps: readonly Step[],
): Promise<Times> {
  const cluster = await StoreCluster.start(serve, directory, 1);
  const load = new StoreLoad(cluster);
  const times: Times = new Map();
  try {
    for (const [operation, request, repetitions = 1] of steps) {
      await settleAlone(cluster);
      const startMs = cluster.cpuMs;
      for (let done = 0; done < repetitions; done++) await load.run(request);
      times.set(operation, ((await settleAlone(cluster)) - startMs) / repetitions);
    }
    return times;
  } finally {
    load.close();
    await cluster.stop();
    rmSync(directory, { recursive: true });
  }
}

function timeCommand([file = '', ...args]: readonly string[]): number {
  const startMs = childrenCpuMs();
  execFileSync(file, args, { stdio: 'pipe' });
  return childrenCpuMs() - startMs;
}

async function timeAll({ serve, serveWithBudget, restore }: Commands): Promise<Times> {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-bulk-'));
  const [data, path] = [join(directory, 'data'), join(directory, 'backup.db')];
  try {
    const large = await timeSteps(serve, data, [
      ['load the large values', largeFill],
      ['back up the large values', { name: 'backup', path }],
    ]);
    const limited = await timeSteps(serveWithBudget, data, [
      ['load the large values with `--memory-bytes 256MiB`', largeFill],
    ]);
    const small = await timeSteps(serve, data, [
      ['load the small values', smallFill],
      ['back them up', { name: 'backup', path }],
      ['watch them from the first revision', { name: 'catch-up' }, reads],
      ['list them at an old revision, in pages of 500', { name: 'list-pages' }, reads],
      ['list them at an old revision, in one response', { name: 'list-old' }, reads],
      ['count them at an old revision', { name: 'count-old' }, 10 * reads],
      ['delete them in ranges of 100', { name: 'delete-ranges' }],
    ]);
    const restoreMs = timeCommand([...restore, path, '--data-dir', data]);
    return new Map([...large, ...limited, ...small, ['restore their backup', restoreMs]]);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

export const bulk: Benchmark = {
  name: 'bulk',
  title: 'Bulk operations of the store',
  async measure(print) {
    const runs = Math.ceil(setting('RUNS', 3));
    const etcd = findEtcd();
    const commands = {
      own: {
        serve: raftwrightCommand,
        serveWithBudget: [...raftwrightCommand, '--memory-bytes', '256MiB'],
        restore: [process.execPath, repositoryFile('bin/raftwright'), 'restore'],
      },
      peer: {
        serve: etcd.command,
        serveWithBudget: etcd.command,
        restore: [buildEtcdutl(), 'snapshot', 'restore'],
      },
    };
    const { own, peer } = await alternate(runs, async (side) => {
      const times = await timeAll(commands[side]);
      print(`${side}: ${[...times.values()].join(', ')}`);
      return times;
    });
    const rows = [...(own[0]?.keys() ?? [])].map((operation) => {
      const medianOf = (all: readonly Times[]): number =>
        median(all.map((times) => times.get(operation) ?? Number.NaN));
      const [ownMs, peerMs] = [medianOf(own), medianOf(peer)];
      return [
        operation,
        formatNumber(ownMs),
        formatNumber(peerMs),
        formatNumber(ownMs / peerMs, 1),
      ];
    });
    return `One new member gets ${formatNumber(largeFill.keys)} large values of 10 kB, or ${formatNumber(smallFill.keys)} small values of 100 to 300 bytes, in transactions of 100
puts. The table shows the CPU time of all its threads until it is idle again, including JIT compilation, as the median of
${runs} runs. A revision is old after one unrelated put. etcd has no memory budget, and restores with \`etcdutl\`.

${table([['operation', 'raftwright, ms', `${etcd.name}, ms`, 'multiple'], ...rows])}`;
  },
};
