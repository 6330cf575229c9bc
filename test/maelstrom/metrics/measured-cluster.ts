/** A cluster of replicas on virtual time whose `raft_*` metrics tests can scrape. It has no key-value store. */

import { type RaftMetrics, registerRaftMetrics } from '../../../src/observe/instruments/raft.ts';
import { Registry } from '../../../src/observe/metrics/registry.ts';
import type { Clock } from '../../../src/replica/index.ts';
import {
  type Member,
  type ReplicaCluster,
  type ReplicaClusterOptions,
  start,
} from '../../replica/replica-cluster.ts';
import { Scrape } from './scrape.ts';

export interface MeasuredCluster extends ReplicaCluster {
  /** Scrapes a member. */
  scrape(member: Member): Scrape;
}

/** A cluster that has a leader. */
export async function startMeasuredCluster(
  size: number,
  options: Omit<ReplicaClusterOptions, 'observer'> = {},
): Promise<MeasuredCluster> {
  const nodes = new Map<string, { readonly registry: Registry; readonly metrics: RaftMetrics }>();
  let cluster: ReplicaCluster | null = null;
  // The cluster creates its own clock. Until that clock exists, report time 0, which only affects startup.
  const clock: Pick<Clock, 'now'> = { now: () => cluster?.clock.now() ?? 0 };
  cluster = await start(size, {
    ...options,
    observer: (id) => {
      const registry = new Registry();
      const metrics = registerRaftMetrics(registry, { version: '1.2.3', clock: clock as Clock });
      nodes.set(id, { registry, metrics });
      return metrics.observer;
    },
  });
  for (const { id, replica } of cluster.members) nodes.get(id)?.metrics.attach(replica);
  await cluster.clock.advance(1500);
  const scrape = ({ id }: Member): Scrape => new Scrape(nodes.get(id)?.registry ?? new Registry());
  return Object.assign(cluster, { scrape });
}
