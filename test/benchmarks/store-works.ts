/** What stores are asked in benchmarks, by clients in this process. */

import { connect, type StoreClient } from '../../src/store/client/index.ts';
import { median } from './benchmark.ts';
import type { StoreCluster } from './store-cluster.ts';

export interface StoreWork {
  readonly name: string;
  /** Requests a second, or milliseconds. */
  readonly isTime: boolean;
  /** The ratio to etcd's figure that the store should reach. */
  readonly target: number;
  /** Returns the figure. */
  run(cluster: StoreCluster): Promise<number>;
}

const roundMs = 3000;
const watchers = 1000;
const watchedKey = 'watched';
const value = 'x'.repeat(256);

/** Connections to all members in turn. */
const connectTo = ({ ports }: StoreCluster, count: number): readonly StoreClient<string>[] =>
  Array.from({ length: count }, (_, at) =>
    connect({ endpoints: [`127.0.0.1:${ports[at % ports.length]}`] }),
  );

/** @param request gets its own number */
async function repeat(
  clients: readonly StoreClient<string>[],
  request: (client: StoreClient<string>, number: number) => Promise<unknown>,
): Promise<readonly number[]> {
  const times: number[] = [];
  const endMs = performance.now() + roundMs;
  await Promise.all(
    clients.map(async (client, at) => {
      for (let number = at; performance.now() < endMs; number += clients.length) {
        const startMs = performance.now();
        await request(client, number);
        times.push(performance.now() - startMs);
      }
    }),
  );
  return times;
}

const keyOf = (number: number): string => `key ${number % 100_000}`;
const put = (client: StoreClient<string>, number: number) => client.put(keyOf(number), value);
const get = (client: StoreClient<string>, number: number) => client.get(keyOf(number));

/** Requests a second. */
const rate =
  (connections: number, clients: number, request: typeof put | typeof get): StoreWork['run'] =>
  async (cluster) => {
    const stores = connectTo(cluster, connections);
    const all = Array.from(
      { length: clients },
      (_, at) => stores[at % connections] as StoreClient<string>,
    );
    const times = await repeat(all, request);
    for (const store of stores) store.close();
    return (1000 * times.length) / roundMs;
  };

/** The median time until a watcher hears of a put, in milliseconds. All are at the first member. */
async function eventTime({ ports }: StoreCluster): Promise<number> {
  const endpoints = [`127.0.0.1:${ports[0]}`];
  const stores = Array.from({ length: 10 }, () => connect({ endpoints }));
  const times: number[] = [];
  let startMs = 0;
  let onAll = (): void => {};
  const watches = Array.from({ length: watchers }, (_, at) =>
    (stores[at % stores.length] as StoreClient<string>).watch(watchedKey),
  );
  await Promise.all(watches.map((watch) => watch.ready));
  const heard = watches.map(async (watch) => {
    for await (const _ of watch) {
      if (times.push(performance.now() - startMs) % watchers === 0) onAll();
    }
  });
  const writer = connect({ endpoints });
  for (const endMs = performance.now() + roundMs; performance.now() < endMs; ) {
    const all = new Promise<void>((resolve) => {
      onAll = resolve;
    });
    startMs = performance.now();
    await writer.put(watchedKey, value);
    await all;
  }
  for (const store of [writer, ...stores]) store.close();
  await Promise.allSettled(heard);
  return median(times);
}

export const storeWorks: readonly StoreWork[] = [
  { name: 'puts a second', isTime: false, target: 4, run: rate(16, 64, put) },
  { name: 'the same on one connection', isTime: false, target: 8, run: rate(1, 64, put) },
  { name: 'gets a second', isTime: false, target: 3, run: rate(16, 64, get) },
  { name: 'the same on one connection', isTime: false, target: 8, run: rate(1, 64, get) },
  {
    name: 'time of a put, alone',
    isTime: true,
    target: 0.5,
    run: async (cluster) => {
      const [store] = connectTo(cluster, 1) as [StoreClient<string>];
      const times = await repeat([store], put);
      store.close();
      return median(times);
    },
  },
  { name: `from a put to its ${watchers} watchers`, isTime: true, target: 0.5, run: eventTime },
];
