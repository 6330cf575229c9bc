/**
 * Runs the key-value store inside your own program, either for tests, or with one cluster member in each replica of
 * your application.
 *
 * ```ts
 * import { startStore } from 'raftwright/store';
 *
 * await using store = await startStore();
 * await store.client.put('greeting', 'hello');
 * ```
 *
 * Each member runs in a worker thread, with the code of `raftwright serve`.
 *
 * @module
 */

export { type Cluster, startCluster } from './cluster.ts';
export type { ClusterMember } from './cluster-members.ts';
export type { LogLevel } from './messages.ts';
export type { BackupOptions, ClusterOptions, LogLine, StoreOptions, TlsFiles } from './options.ts';
export { type Store, startStore } from './store.ts';
