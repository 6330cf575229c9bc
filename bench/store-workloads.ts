/** Eight kinds of work that people give a store like etcd. */

import assert from 'node:assert/strict';
import { compare } from '../src/store/api/kv.ts';
import { type Event, eventTypes } from '../src/store/api/watch.ts';
import { figure } from './benchmark.ts';
import { below, putOp, rangeOp, revisionOf, type StoreConnection } from './store-connection.ts';
import { namespaces, prefix, type Sizes } from './store-data.ts';
import { type Round, runRound } from './store-round.ts';
import type { StoredKey, StoreSide } from './store-side.ts';

export interface StoreWorkload {
  readonly name: string;
  /** For the page: what one operation is. */
  readonly operation: string;
  readonly clients: number;
  /** A fixed rate. Such a workload is judged by its 99th percentile, the others by their rate. */
  readonly perSecond?: number;
  run(side: StoreSide, lengthMs: number): Promise<Round>;
}

/** Workloads that share their keys. The keys are written before them, and deleted after them. */
export interface Dataset {
  /** How many. */
  readonly keys: number;
  /** Of their values. */
  readonly sizes: Sizes;
  readonly workloads: readonly StoreWorkload[];
}

const settingSizes: Sizes = [30, 600];
const objectSizes: Sizes = [1000, 12_000];
const addressSizes: Sizes = [100, 800];
const blobSizes: Sizes = [30_000, 900_000];

const pageKeys = 500;
const leaseSeconds = 300;
const [firstNamespace = prefix] = namespaces;

/** The numbers of etcd's API for the targets of comparisons, and for sorting. */
const targets = { create: 1, mod: 2 } as const;
const oldestFirst = { sortTarget: 2, sortOrder: 1 } as const;
const newestFirst = { sortTarget: 2, sortOrder: 2 } as const;

async function getOne(store: StoreConnection, key: string): Promise<void> {
  assert.equal((await store.range({ key })).kvs[0]?.key, key);
}

const config: StoreWorkload = {
  name: 'config',
  operation: 'a get, or in one of four cases a put',
  clients: 60,
  run(side, lengthMs) {
    const { data, keys } = side;
    let count = 0;
    const clients = side.clients(this.clients, (store) => () => {
      const { key } = data.oneOf(keys);
      return count++ % 4 === 0
        ? store.put({ key, value: data.value(settingSizes) })
        : getOne(store, key);
    });
    return runRound(clients, lengthMs);
  },
};

/** Updates an object as Kubernetes does: only if it has the known revision, or else again. */
async function updateObject(
  store: StoreConnection,
  stored: StoredKey,
  value: string,
): Promise<void> {
  const { key } = stored;
  const answer = await store.txn({
    compare: [compare.create({ key, target: targets.mod, modRevision: stored.revision })],
    success: [putOp({ key, value })],
    failure: [rangeOp({ key })],
  });
  if (answer.succeeded) {
    stored.revision = revisionOf(answer);
    return;
  }
  // An earlier update has failed, but has taken effect.
  const [found] = answer.responses[0]?.responseRange?.kvs ?? [];
  assert.ok(found !== undefined && found.modRevision > stored.revision, `${key} has lost a write`);
  stored.revision = found.modRevision;
  return updateObject(store, stored, value);
}

/** A round lasts until a watcher at each member has all its events. A compaction follows. */
async function updateWatched(
  this: StoreWorkload,
  side: StoreSide,
  lengthMs: number,
): Promise<Round> {
  const { data, keys, cluster, connections } = side;
  const lastKey = `${prefix}last`;
  const watchers = side.clients(cluster.ports.length, (store) => {
    let count = 0;
    let onReady = (): void => {};
    const ready = new Promise<void>((resolve) => {
      onReady = resolve;
    });
    const done = store.watch({ ...below(prefix), prevKv: true }, (events) => {
      onReady();
      count += events.filter(({ prevKv }) => prevKv !== undefined).length;
      return events.at(-1)?.kv?.key === lastKey;
    });
    return { ready: Promise.race([ready, done]), count: done.then(() => count) };
  });
  const counts = Promise.all(watchers.map(({ count }) => count));
  const clients = side.clients(this.clients, (store, client) => {
    const own = keys.filter((_, at) => at % this.clients === client);
    return () => updateObject(store, data.oneOf(own), data.value(objectSizes));
  });
  const write = async (): Promise<Round> => {
    await Promise.all(watchers.map(({ ready }) => ready));
    const round = await runRound(clients, lengthMs, this.perSecond);
    const endMs = performance.now();
    await connections[0]?.put({ key: lastKey });
    await counts;
    return { ...round, elapsedMs: round.elapsedMs + performance.now() - endMs };
  };
  const [round, heard] = await Promise.all([write(), counts]);
  assert.ok(Math.min(...heard) >= round.waitsMs.length, 'a watcher has missed events');
  await side.compact();
  return round;
}

const steadyPerSecond = 400;

const steady: StoreWorkload = {
  name: 'steady',
  operation: `a transaction that compares a revision and puts, ${steadyPerSecond} a second in all. A watcher at each member gets each change with the previous value`,
  clients: 50,
  perSecond: steadyPerSecond,
  run: updateWatched,
};

const update: StoreWorkload = {
  name: 'update',
  operation: 'the same, as fast as possible',
  clients: 60,
  run: updateWatched,
};

const list: StoreWorkload = {
  name: 'list',
  operation: `a page of ${figure(pageKeys)} objects from a random key on, of one namespace or of all`,
  clients: 4,
  run(side, lengthMs) {
    const { data, keys } = side;
    const clients = side.clients(this.clients, (store) => async () => {
      const { key } = data.oneOf(keys);
      const { rangeEnd } = below(data.oneOf([prefix, key.slice(0, firstNamespace.length)]));
      const { kvs, count } = await store.range({ key, rangeEnd, limit: pageKeys });
      assert.deepEqual([kvs[0]?.key, kvs.length], [key, Math.min(count, pageKeys)]);
    });
    return runRound(clients, lengthMs);
  },
};

const read: StoreWorkload = {
  name: 'read',
  operation: 'a get of a random object',
  clients: 60,
  run(side, lengthMs) {
    const { data, keys } = side;
    const clients = side.clients(
      this.clients,
      (store) => () => getOne(store, data.oneOf(keys).key),
    );
    return runRound(clients, lengthMs);
  },
};

const register: StoreWorkload = {
  name: 'register',
  operation:
    'a service gets a lease, puts its key, renews the lease, lists its peers, and revokes the lease',
  clients: 60,
  run(side, lengthMs) {
    const clients = side.clients(this.clients, (store, client) => async () => {
      const service = `${firstNamespace}service-${Math.floor(client / 5)}/`;
      const lease = await store.grant(leaseSeconds);
      await store.put({ key: service + lease, value: side.data.value(addressSizes), lease });
      await store.renew(lease);
      await store.range(below(service));
      await store.revoke(lease);
    });
    return runRound(clients, lengthMs);
  },
};

const hasDeletion = (events: readonly Event[]): boolean =>
  events.some(({ type }) => type === eventTypes.delete);

/** Takes a lock with the calls of etcd's Go client: the oldest key below the name owns it. */
async function acquire(store: StoreConnection, name: string, lease: bigint): Promise<void> {
  const key = name + lease;
  const getOwner = rangeOp({ ...below(name), ...oldestFirst, limit: 1 });
  const entered = await store.txn({
    compare: [compare.create({ key, target: targets.create, createRevision: 0 })],
    success: [putOp({ key, lease }), getOwner],
    failure: [rangeOp({ key }), getOwner],
  });
  const [own, owner] = entered.responses.map(({ responseRange }) => responseRange?.kvs[0]);
  if (owner?.key === key) return;
  const maxCreateRevision = (own?.createRevision ?? revisionOf(entered)) - 1;
  for (;;) {
    const waiting = await store.range({
      ...below(name),
      ...newestFirst,
      limit: 1,
      maxCreateRevision,
    });
    const [before] = waiting.kvs;
    if (before === undefined) return getOne(store, key);
    await store.watch({ key: before.key, startRevision: revisionOf(waiting) }, hasDeletion);
  }
}

const lock: StoreWorkload = {
  name: 'lock',
  operation: 'a client takes a lock and releases it. Four clients want each lock',
  clients: 24,
  async run(side, lengthMs) {
    const sessions = await Promise.all(
      side.clients(this.clients, async (store) => ({
        store,
        lease: await store.grant(leaseSeconds),
      })),
    );
    const clients = sessions.map(({ store, lease }, client) => {
      const name = `${firstNamespace}lock-${Math.floor(client / 4)}/`;
      return () => acquire(store, name, lease).finally(() => store.delete({ key: name + lease }));
    });
    const round = await runRound(clients, lengthMs);
    await Promise.all(sessions.map(({ store, lease }) => store.revoke(lease)));
    return round;
  },
};

const blob: StoreWorkload = {
  name: 'blob',
  operation: 'a put of 30 to 900 kB, such as a release of Helm, to one of 400 keys',
  clients: 6,
  async run(side, lengthMs) {
    const { data } = side;
    const keys = Array.from({ length: 400 }, (_, at) => `${firstNamespace}release-${at}`);
    const clients = side.clients(
      this.clients,
      (store) => () => store.put({ key: data.oneOf(keys), value: data.value(blobSizes) }),
    );
    const round = await runRound(clients, lengthMs);
    await side.compact();
    return round;
  },
};

/** The dataset with the most data. The disk space is measured there. */
export const largestDataset: Dataset = {
  keys: 70_000,
  sizes: objectSizes,
  workloads: [list, read],
};

export const datasets: readonly Dataset[] = [
  { keys: 150_000, sizes: settingSizes, workloads: [config] },
  { keys: 15_000, sizes: objectSizes, workloads: [steady, update] },
  largestDataset,
  { keys: 0, sizes: addressSizes, workloads: [register, lock] },
  { keys: 0, sizes: blobSizes, workloads: [blob] },
];
