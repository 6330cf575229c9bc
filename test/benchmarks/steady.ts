/** The store's workload *steady* with TLS and users, from a cold start and at several rates. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Benchmark, formatNumber, table } from './benchmark.ts';
import { findEtcd } from './go-programs.ts';
import { settle } from './settle.ts';
import { raftwrightCommand, StoreCluster } from './store-cluster.ts';
import { StoreLoad } from './store-load.ts';
import { percentile } from './store-results.ts';
import { type Dataset, datasets, type StoreWorkload } from './store-workloads.ts';

/** The first round runs on members whose code V8 has not optimized yet. */
const rates = [400, 400, 400, 200, 100];
const roundMs = 15_000;

const dataset = datasets.find(({ workloads }) => workloads[0]?.name === 'steady') as Dataset;
const workload = { ...(dataset.workloads[0] as StoreWorkload), sizes: dataset.sizes, ms: roundMs };

const titles = ['operations per second', 'median, ms', '99th percentile, ms', 'CPU time, µs'];

/** Runs one round, and returns a value for each column in `titles`. */
async function measure(
  cluster: StoreCluster,
  load: StoreLoad,
  perSecond: number,
): Promise<number[]> {
  const { cpuMs: startCpuMs } = cluster;
  const round = await load.run({ ...workload, perSecond });
  const cpuMs = (await settle(cluster)) - startCpuMs;
  const count = round.waitsMs.length;
  return [
    (1000 * count) / round.elapsedMs,
    percentile(round, 0.5),
    percentile(round, 0.99),
    (1000 * cpuMs) / count,
  ];
}

export const steady: Benchmark = {
  name: 'steady',
  title: 'Steady writes with TLS',
  async measure(print) {
    const etcd = findEtcd();
    const directory = mkdtempSync(join(tmpdir(), 'raftwright-steady-'));
    const sides: [StoreCluster, StoreLoad][] = [];
    const rows = [['offered per second', ...titles]];
    try {
      for (const [at, command] of [raftwrightCommand, etcd.command].entries()) {
        const cluster = await StoreCluster.start(command, join(directory, `${at}`), 3, true);
        const load = new StoreLoad(cluster);
        sides.push([cluster, load]);
        await load.run({ name: 'fill', seed: 1, keys: dataset.keys, sizes: dataset.sizes });
        await settle(cluster);
      }
      for (const rate of rates) {
        const results: number[][] = [];
        for (const side of sides) results.push(await measure(...side, rate));
        const cells = titles.map((_, at) =>
          results.map((it) => formatNumber(it[at] ?? 0)).join(' / '),
        );
        rows.push([`${rate}`, ...cells]);
        print(`${rate}: ${cells.join(', ')}`);
      }
    } finally {
      for (const [cluster, load] of sides) {
        load.close();
        await cluster.stop();
      }
      rmSync(directory, { recursive: true, force: true });
    }
    return `The workload [*steady*](#the-store) runs with mutual TLS and users, on new members, in consecutive rounds of ${roundMs / 1000} s.
Latency counts from the moment when an operation was due. CPU time is per operation, summed over all members. Each pair of
values is raftwright / ${etcd.name}.

${table(rows)}`;
  },
};
