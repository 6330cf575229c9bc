/** Measures how the cost of the store grows with its members, keys, values and clients. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect, type StoreClient } from '../../src/store/client/index.ts';
import { type Benchmark, formatNumber, median, table } from './benchmark.ts';
import { raftwrightCommand, StoreCluster } from './store-cluster.ts';

/** The duration of the warm-up round, and of the measured round. */
const roundMs = 2000;

/** A new member is many times slower until V8 has compiled its code, which it does after a number of calls. */
const warmUpPuts = 30_000;

interface Load {
  readonly clients: number;
  /** The number of connections that the clients share. */
  readonly connections: number;
  readonly valueBytes: number;
}

const defaultLoad: Load = { clients: 32, connections: 8, valueBytes: 256 };

interface Cost {
  readonly count: number;
  readonly perSecond: number;
  /** The CPU time per put, summed over all members, in microseconds. */
  readonly micros: number;
  readonly medianMs: number;
}

async function measurePuts(cluster: StoreCluster, load: Partial<Load> = {}): Promise<Cost> {
  const { clients, connections, valueBytes } = { ...defaultLoad, ...load };
  const { ports } = cluster;
  const all = Array.from({ length: connections }, (_, at) =>
    connect({ endpoints: [`127.0.0.1:${ports[at % ports.length]}`], timeoutMs: 60_000 }),
  );
  const value = 'x'.repeat(valueBytes);
  const round = async (): Promise<Cost> => {
    const times: number[] = [];
    const [startMs, startCpuMs] = [performance.now(), cluster.cpuMs];
    const client = async (at: number): Promise<void> => {
      for (let number = at; performance.now() - startMs < roundMs; number += clients) {
        const sentMs = performance.now();
        await all[at % connections]?.put(`key ${number % 10_000}`, value);
        times.push(performance.now() - sentMs);
      }
    };
    await Promise.all(Array.from({ length: clients }, (_, at) => client(at)));
    return {
      count: times.length,
      perSecond: (1000 * times.length) / (performance.now() - startMs),
      micros: (1000 * (cluster.cpuMs - startCpuMs)) / times.length,
      medianMs: median(times),
    };
  };
  await round();
  const cost = await round();
  for (const connection of all) connection.close();
  return cost;
}

async function warmUp(cluster: StoreCluster): Promise<void> {
  let count = 0;
  while (count < warmUpPuts) count += (await measurePuts(cluster)).count;
}

/** Adds key-value pairs of about 100 bytes, 128 per transaction. */
async function fill(client: StoreClient<string>, from: number, to: number): Promise<void> {
  let next = from;
  const value = 'x'.repeat(80);
  const worker = async (): Promise<void> => {
    while (next < to) {
      const first = next;
      next += 128;
      const keys = Array.from({ length: Math.min(128, to - first) }, (_, at) => first + at);
      await client.commit({
        do: keys.map((key) => ({ put: `filled ${String(key).padStart(12, '0')}`, value })),
      });
    }
  };
  await Promise.all([worker(), worker(), worker(), worker()]);
}

const costHead = ['puts per second', 'CPU time, µs', 'median, ms'];
const costRow = ({ perSecond, micros, medianMs }: Cost): string[] => [
  formatNumber(perSecond),
  formatNumber(micros),
  formatNumber(medianMs, 1),
];

type Print = (line: string) => void;

async function withCluster<Result>(
  size: number,
  action: (cluster: StoreCluster) => Promise<Result>,
): Promise<Result> {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-growth-'));
  const program = [...raftwrightCommand, '--quota-backend-bytes', String(2 ** 36)];
  const cluster = await StoreCluster.start(program, directory, size);
  try {
    return await action(cluster);
  } finally {
    await cluster.stop();
    rmSync(directory, { recursive: true });
  }
}

async function byMembers(print: Print): Promise<string> {
  const rows: string[][] = [];
  for (const size of [1, 3, 5, 9]) {
    const cost = await withCluster(size, async (cluster) => {
      await warmUp(cluster);
      return measurePuts(cluster);
    });
    const row = [`${size}`, ...costRow(cost)];
    print(`members: ${row.join('  ')}`);
    rows.push(row);
  }
  return table([['members', ...costHead], ...rows]);
}

/** Runs each load in turn on the same three members. */
function byLoad(
  print: Print,
  what: string,
  loads: readonly (readonly [name: string, load: Partial<Load>])[],
): Promise<string> {
  return withCluster(3, async (cluster) => {
    await warmUp(cluster);
    const rows: string[][] = [];
    for (const [name, load] of loads) {
      const row = [name, ...costRow(await measurePuts(cluster, load))];
      print(`${what}: ${row.join('  ')}`);
      rows.push(row);
    }
    return table([[what, ...costHead], ...rows]);
  });
}

function byKeys(print: Print): Promise<string> {
  return withCluster(1, async (cluster) => {
    const rows: string[][] = [];
    let filled = 0;
    for (const keys of [10_000, 100_000, 1_000_000]) {
      const client = connect({ endpoints: [`127.0.0.1:${cluster.ports[0]}`], timeoutMs: 60_000 });
      await fill(client, filled, keys);
      client.close();
      filled = keys;
      await warmUp(cluster);
      const cost = await measurePuts(cluster);
      await cluster.stop();
      const startMs = performance.now();
      await cluster.run();
      const readyMs = performance.now() - startMs;
      const memory = `${formatNumber(cluster.memoryBytes / 2 ** 20)} MiB`;
      const row = [
        formatNumber(keys),
        ...costRow(cost),
        `${formatNumber(readyMs / 1000, 1)} s`,
        memory,
      ];
      print(`keys: ${row.join('  ')}`);
      rows.push(row);
    }
    return table([['keys', ...costHead, 'restart time', 'memory after restart'], ...rows]);
  });
}

export const growth: Benchmark = {
  name: 'growth',
  title: 'The store as it grows',
  async measure(print) {
    const clientLoads = [10, 100, 1000, 10_000].map(
      (clients) => [formatNumber(clients), { clients, connections: clients }] as const,
    );
    const valueSizeLoads = [100, 1000, 10_000, 100_000, 1_000_000].map(
      (valueBytes) => [formatNumber(valueBytes), { valueBytes }] as const,
    );
    return `${defaultLoad.clients} clients on ${defaultLoad.connections} connections put ${defaultLoad.valueBytes} bytes, which a majority syncs to disk. CPU time is per put, summed over
all members. Each cluster first takes at least ${formatNumber(warmUpPuts)} puts, so that V8 compiles its code.

${await byMembers(print)}

Three members, and values of other sizes:

${await byLoad(print, 'bytes', valueSizeLoads)}

Three members, and clients with a connection each:

${await byLoad(print, 'clients', clientLoads)}

One member, with 100 bytes in each key and its value. After the puts it is killed and restarted. It then applies the
log since its last snapshot. That log holds up to about 300,000 of these keys, so the restart time varies widely:

${await byKeys(print)}`;
  },
};
