/** Offers the store and etcd more work than they can do, and measures how much of it succeeds. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { type Benchmark, formatNumber, table } from './benchmark.ts';
import { findEtcd, type Program } from './go-programs.ts';
import { settle } from './settle.ts';
import { raftwrightCommand, StoreCluster } from './store-cluster.ts';
import { type OverloadStats, type OverloadWorkload, StoreLoad } from './store-load.ts';

const roundMs = 10_000;

/** The leases are kept alive for this long before and after a round. */
const leaseMarginMs = 1000;

/** The offered loads, as multiples of the capacity. */
const factors = [1, 2, 6];

interface Workload extends Omit<OverloadWorkload, 'ms' | 'perSecond'> {
  readonly operation: string;
  readonly keys: number;
}

const workloads: readonly Workload[] = [
  {
    name: 'puts',
    operation: 'a put of 1,000 bytes',
    keys: 20_000,
    sizes: [1000, 1000],
    clients: 200,
    timeoutMs: 1000,
  },
  {
    name: 'lists',
    operation: 'a range of 20,000 keys with 300 bytes each',
    keys: 20_000,
    sizes: [300, 300],
    clients: 6,
    timeoutMs: 3000,
  },
  {
    name: 'watches',
    operation: 'a put, until 3,000 watches have its event',
    keys: 0,
    sizes: [100, 100],
    clients: 24,
    timeoutMs: 3000,
    watches: 3000,
  },
];

interface Result extends OverloadStats {
  readonly offered: number;
  readonly lostLeases: number;
  readonly rejectedPercent: number;
  readonly timedOutPercent: number;
}

/** Returns a result for each of the `factors`. */
async function measure(
  program: Program,
  workload: Workload,
  print: (line: string) => void,
): Promise<Result[]> {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-overload-'));
  const command = [...program.command, '--quota-backend-bytes', String(2 ** 36)];
  const cluster = await StoreCluster.start(command, directory, 3);
  const load = new StoreLoad(cluster);
  // The lease clients run in a separate process, because the load also overloads its own client.
  const leaseClients = new StoreLoad(cluster);
  const run = async (offered: number, clients: number, ms: number): Promise<Result> => {
    await settle(cluster);
    const leaseRound = leaseClients.run({ name: 'leases', ms: ms + 2 * leaseMarginMs });
    await setTimeout(leaseMarginMs);
    const round = await load.run({ ...workload, perSecond: offered, clients, ms });
    const overload = round.overload as OverloadStats;
    const percent = (count: number): number =>
      (100 * count) / (round.waitsMs.length + round.failures.length);
    const rejectedPercent = percent(overload.rejected);
    const timedOutPercent = percent(round.failures.length - overload.rejected);
    const lostLeases = (await leaseRound).failures.length;
    const result = { offered, ...overload, lostLeases, rejectedPercent, timedOutPercent };
    const fields = Object.entries(result).map(([name, value]) => `${name} ${formatNumber(value)}`);
    print(`${workload.name}: ${program.name}: ${fields.join(', ')}`);
    return result;
  };
  try {
    await load.run({ name: 'fill', seed: 1, keys: workload.keys, sizes: workload.sizes });
    // The first round only warms the members up.
    await run(0, workload.clients, roundMs / 2);
    const { goodput: capacity } = await run(0, workload.clients, roundMs / 2);
    const results: Result[] = [];
    for (const factor of factors) {
      const offered = Math.ceil(factor * capacity);
      // With this many clients, the rate holds even if every request times out.
      results.push(await run(offered, Math.ceil((offered * workload.timeoutMs) / 1000), roundMs));
    }
    return results;
  } finally {
    load.close();
    leaseClients.close();
    await cluster.stop();
    rmSync(directory, { recursive: true, force: true });
  }
}

export const overload: Benchmark = {
  name: 'overload',
  title: 'The store under overload',
  async measure(print) {
    const etcd = findEtcd();
    const rows = [
      ['one operation', 'timeout, s', ...factors.map((factor) => `goodput at ${factor} ×`)],
    ];
    const all: [Result[], Result[]] = [[], []];
    for (const workload of workloads) {
      const raftwright = await measure(
        { name: 'raftwright', command: raftwrightCommand },
        workload,
        print,
      );
      const peer = await measure(etcd, workload, print);
      const cells = factors.map((_, at) =>
        [raftwright, peer].map((results) => formatNumber(results[at]?.goodput ?? 0)).join(' / '),
      );
      rows.push([workload.operation, `${workload.timeoutMs / 1000}`, ...cells]);
      all[0].push(...raftwright);
      all[1].push(...peer);
    }
    const total = (field: 'elections' | 'lostLeases'): string =>
      all.map((results) => results.reduce((sum, result) => sum + result[field], 0)).join(' / ');
    return `Three members are offered multiples of their own closed-loop throughput, for ${roundMs / 1000} s each, without retries. Goodput is the
operations per second that succeed within their timeout; for watches, late events count too. Each pair of values is raftwright / ${etcd.name}.

${table(rows)}

Three other clients keep leases of 3 s alive. Lost leases: ${total('lostLeases')}. Elections: ${total('elections')}.`;
  },
};
