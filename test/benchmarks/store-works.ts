/** What stores are asked in benchmarks, by clients in this process. */

import { setTimeout } from 'node:timers/promises';
import { connect, type StoreClient } from '../../src/store/client/index.ts';
import { median } from './benchmark.ts';
import type { StoreCluster } from './store-cluster.ts';

export interface StoreWork {
  readonly name: string;
  /** Requests a second, or milliseconds. */
  readonly isTime: boolean;
  /** Returns the figure. */
  run(cluster: StoreCluster): Promise<number>;
}

export const roundMs = 2000;
const watchers = 1000;
const watchedKey = 'watched';
const value = 'x'.repeat(256);
const object = 'x'.repeat(4096);
const objectsPerClient = 8;
const calmPerSecond = 400;

/** Connections to all members in turn. */
const connectTo = ({ ports }: StoreCluster, count: number): readonly StoreClient<string>[] =>
  Array.from({ length: count }, (_, at) =>
    connect({ endpoints: [`127.0.0.1:${ports[at % ports.length]}`] }),
  );

/** 64 clients that share 16 connections. */
function clientsOf(cluster: StoreCluster): readonly StoreClient<string>[] {
  const connections = connectTo(cluster, 16);
  return [...connections, ...connections, ...connections, ...connections];
}

/**
 * Lets each client send one request after the other, for one round. Returns their times in
 * milliseconds.
 *
 * @param request gets its own number
 * @param perSecond the most requests of all clients together
 */
async function repeat(
  clients: readonly StoreClient<string>[],
  request: (client: StoreClient<string>, number: number) => Promise<unknown>,
  perSecond = Number.POSITIVE_INFINITY,
): Promise<readonly number[]> {
  const times: number[] = [];
  const firstMs = performance.now();
  await Promise.all(
    clients.map(async (client, at) => {
      for (let number = at; performance.now() < firstMs + roundMs; number += clients.length) {
        const earlyMs = firstMs + (1000 * number) / perSecond - performance.now();
        if (earlyMs > 0) await setTimeout(earlyMs);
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
  (request: typeof put | typeof get): StoreWork['run'] =>
  async (cluster) => {
    const clients = clientsOf(cluster);
    const times = await repeat(clients, request);
    for (const client of clients) client.close();
    return (1000 * times.length) / roundMs;
  };

/**
 * Updates objects as Kubernetes does: a transaction puts a value if the key's revision is the known
 * one, and otherwise reads it. A watcher at each member gets each change with the previous value.
 * The rate includes the time until all watchers have all changes.
 */
async function updateObjects(
  cluster: StoreCluster,
  perSecond?: number,
): Promise<{ readonly perSecond: number; readonly medianMs: number }> {
  const clients = clientsOf(cluster);
  const prefix = '/registry/pods/';
  // Client `at` sends the numbers `at + n * clients.length`, so no two clients share a key.
  const count = clients.length * objectsPerClient;
  const revisions = await Promise.all(
    Array.from({ length: count }, (_, at) =>
      clients[at % clients.length]?.put(prefix + at, object),
    ),
  );
  const listeners = connectTo(cluster, cluster.ports.length);
  const watches = listeners.map((listener) => listener.watch({ prefix }));
  await Promise.all(watches.map((watch) => watch.ready));
  const lastKey = `${prefix}last`;
  const heard = watches.map(async (watch) => {
    for await (const { key } of watch) if (key === lastKey) return;
  });
  const update = async (client: StoreClient<string>, number: number): Promise<void> => {
    const at = number % count;
    const key = prefix + at;
    const { succeeded, revision } = await client.commit({
      if: [{ key, modRevision: revisions[at] ?? 0 }],
      do: [{ put: key, value: object }],
      else: [{ get: key }],
    });
    if (!succeeded) throw new Error(`${key} has another revision than its last write returned`);
    revisions[at] = revision;
  };
  const startMs = performance.now();
  const times = await repeat(clients, update, perSecond);
  await Promise.all([clients[0]?.put(lastKey, ''), ...heard]);
  const elapsedMs = performance.now() - startMs;
  for (const client of [...clients, ...listeners]) client.close();
  return { perSecond: (1000 * times.length) / elapsedMs, medianMs: median(times) };
}

/** Drops the history, so that each work begins with a state of about the same size. */
export async function compact(cluster: StoreCluster): Promise<void> {
  const [client] = connectTo(cluster, 1) as [StoreClient<string>];
  const revision = await client.put('compacted', '');
  client.close();
  // The client library has no call for it.
  const response = await fetch(`http://127.0.0.1:${cluster.ports[0]}/v3/kv/compaction`, {
    method: 'POST',
    body: JSON.stringify({ revision, physical: true }),
  });
  const answer = await response.text();
  if (!response.ok) throw new Error(`the compaction has failed: ${answer}`);
}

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
  {
    name: 'watched transactions a second',
    isTime: false,
    run: async (cluster) => (await updateObjects(cluster)).perSecond,
  },
  {
    name: `time of a watched transaction, at ${calmPerSecond} a second`,
    isTime: true,
    run: async (cluster) => (await updateObjects(cluster, calmPerSecond)).medianMs,
  },
  { name: 'puts a second', isTime: false, run: rate(put) },
  { name: 'gets a second', isTime: false, run: rate(get) },
  {
    name: 'time of a put, alone',
    isTime: true,
    run: async (cluster) => {
      const [store] = connectTo(cluster, 1) as [StoreClient<string>];
      const times = await repeat([store], put);
      store.close();
      return median(times);
    },
  },
  { name: `from a put to its ${watchers} watchers`, isTime: true, run: eventTime },
];
