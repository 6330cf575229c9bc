/** One side of the comparison of stores: a cluster, the connections to it, and its keys. */

import type { StoreCluster } from './store-cluster.ts';
import { below, putOp, revisionOf, StoreConnection } from './store-connection.ts';
import { namespaces, prefix, type Sizes, StoreData } from './store-data.ts';
import type { Operation } from './store-round.ts';

export const connectionCount = 12;
const user = 'app';

/** A key, and the revision of its last write. */
export interface StoredKey {
  readonly key: string;
  revision: number;
}

export class StoreSide {
  readonly cluster: StoreCluster;
  /** To all members in turn. */
  readonly connections: readonly StoreConnection[];
  /** Only root may compact. */
  readonly #root: StoreConnection;
  #data = new StoreData(0);
  #keys: readonly StoredKey[] = [];

  /** A cluster with TLS also gets users. */
  constructor(cluster: StoreCluster) {
    const { tls } = cluster;
    this.cluster = cluster;
    this.connections = Array.from(
      { length: connectionCount },
      (_, at) => new StoreConnection(cluster.url(at), tls, tls && user),
    );
    this.#root = new StoreConnection(cluster.url(0), tls, tls && 'root');
  }

  async open(): Promise<void> {
    const { cluster } = this;
    if (cluster.tls !== undefined) {
      const first = new StoreConnection(cluster.url(0), cluster.tls);
      await first.enableUsers(user, prefix).finally(() => first.close());
    }
    for (const connection of [this.#root, ...this.connections]) await connection.open();
  }

  close(): void {
    for (const connection of [this.#root, ...this.connections]) connection.close();
  }

  get data(): StoreData {
    return this.#data;
  }

  get keys(): readonly StoredKey[] {
    return this.#keys;
  }

  /** Makes clients, which share the connections. */
  clients<Client = Operation>(
    count: number,
    make: (connection: StoreConnection, client: number) => Client,
  ): readonly Client[] {
    return Array.from({ length: count }, (_, client) =>
      make(this.connections[client % connectionCount] as StoreConnection, client),
    );
  }

  /** Writes new keys, and returns the bytes of all keys and values. */
  async fill(seed: number, count: number, sizes: Sizes): Promise<number> {
    this.#data = new StoreData(seed);
    this.#keys = this.#data.keys(count).map((key) => ({ key, revision: 0 }));
    // A transaction stays within the default limits: 128 operations and 1.5 MiB.
    const step = Math.min(100, Math.floor(1_000_000 / sizes[1]));
    let next = 0;
    let bytes = 0;
    const write = async (connection: StoreConnection): Promise<void> => {
      while (next < count) {
        const batch = this.#keys.slice(next, next + step);
        next += step;
        const puts = batch.map(({ key }) => ({ key, value: this.#data.value(sizes) }));
        for (const { key, value } of puts) bytes += key.length + value.length;
        const revision = revisionOf(await connection.txn({ success: puts.map(putOp) }));
        for (const stored of batch) stored.revision = revision;
      }
    };
    await Promise.all(this.clients(4, write));
    return bytes;
  }

  compact(): Promise<void> {
    return this.#root.compact(`${prefix}compacted`);
  }

  /** Deletes the keys of one namespace after the other, and drops the history. */
  async empty(): Promise<void> {
    for (const namespace of namespaces) await this.#root.delete(below(namespace));
    await this.compact();
  }
}
