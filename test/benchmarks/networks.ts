/** Compares the store with etcd on the emulated links of the tests. */

import { setTimeout } from 'node:timers/promises';
import {
  Cluster,
  type ClusterOptions,
  eventually,
  randomText,
  serveCommand,
} from '../system/networks/cluster.ts';
import { emulatorSkipReason } from '../system/networks/emulator.ts';
import { catchUp, checkCoordination } from '../system/networks/scenarios.ts';
import { type Benchmark, formatNumber, table } from './benchmark.ts';
import { findEtcd } from './go-programs.ts';

const limitSeconds = 120;

interface Case extends Pick<ClusterOptions, 'link' | 'flags'> {
  readonly title: string;
  readonly measure: (cluster: Cluster) => Promise<string>;
}

const secondsSince = (startMs: number): string =>
  `${formatNumber((performance.now() - startMs) / 1000, 1)} s`;

async function putLarge(cluster: Cluster): Promise<string> {
  const [client, before, startMs] = [cluster.client(0), await cluster.status(0), performance.now()];
  let succeeded = 0;
  for (let count = 0; count < 5; count++) {
    await client.put('large', randomText(900_000)).then(
      () => succeeded++,
      () => {},
    );
  }
  const took = secondsSince(startMs);
  const elections = (await cluster.status(0)).raftTerm - before.raftTerm;
  return `${succeeded} succeed in ${took}, with ${elections} elections`;
}

const catchUpCase = (megabytes: number, megabits: number): Case => ({
  title: `${megabits} Mbit/s: a follower lacks ${megabytes} MB`,
  link: {},
  async measure(cluster) {
    const { bytes, ms } = await catchUp(cluster, { megabits }, 1e6 * megabytes);
    return `${formatNumber(bytes / 1e6, 1)} MB in ${formatNumber(ms / 1000)} s`;
  },
});

/** The time until a put at a follower succeeds. A new put begins every 200 ms. */
async function cutOffLeader(cluster: Cluster): Promise<string> {
  const client = cluster.client(1);
  await cluster.network.set({ loss: 1 }, 0);
  const startMs = performance.now();
  let took = '';
  await eventually(async () => {
    client.put('key', 'value').then(
      () => (took ||= secondsSince(startMs)),
      () => {},
    );
    return took !== '';
  });
  return `writes stop for ${took}`;
}

const cases: readonly Case[] = [
  {
    title: '280 ms: locks, leases and watches at followers',
    link: { roundTripMs: 280 },
    measure: (cluster) => checkCoordination(cluster).then(() => 'work'),
  },
  { title: '4 Mbit/s: five puts of 0.9 MB', link: { megabits: 4 }, measure: putLarge },
  catchUpCase(6, 4),
  catchUpCase(2, 1),
  {
    title: 'timers of 500 and 5,000 ms: the leader is cut off',
    link: {},
    flags: ['--heartbeat-interval', '500', '--election-timeout', '5000'],
    measure: cutOffLeader,
  },
];

function run({ measure, ...options }: Case, command: readonly string[]): Promise<string> {
  const programs = [command, command, command];
  const limit = (): Promise<string> =>
    setTimeout(1000 * limitSeconds, `not finished within ${limitSeconds} s`, { ref: false });
  return Cluster.with({ ...options, size: 3, programs }, (cluster) =>
    Promise.race([
      measure(cluster).catch(({ message }) => `fails: ${message.split('\n')[0]}`),
      limit(),
    ]),
  );
}

export const networks: Benchmark = {
  name: 'networks',
  title: 'The store on slow networks',
  async measure(print) {
    const skipReason = emulatorSkipReason();
    if (skipReason) return `Not measured: ${skipReason}.`;
    const programs = [{ name: 'raftwright', command: serveCommand }, findEtcd()];
    const rows = [['', ...programs.map(({ name }) => name)]];
    for (const one of cases) {
      const row = [one.title];
      for (const { command } of programs) row.push(await run(one, command));
      print(row.join('  '));
      rows.push(row);
    }
    return `Three members run on the emulated links of the tests, with CUBIC and a queue of 200 ms.
Bytes include the headers of IP and TCP, but no packets below 256 bytes, such as heartbeats. Each case runs once.

${table(rows)}`;
  },
};
