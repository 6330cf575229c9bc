/**
 * The metrics that every node has, whatever its workload. Their names are part of the interface,
 * and docs/maelstrom/metrics.md lists them all.
 */

import { registerRaftMetrics } from '../observe/instruments/raft.ts';
import { registerNodejsFamilies } from '../observe/metrics/nodejs-families.ts';
import { registerProcessFamilies } from '../observe/metrics/process-families.ts';
import type { Registry } from '../observe/metrics/registry.ts';
import type { Clock } from '../replica/index.ts';
import { registerLinkTraffic } from './metrics/link-traffic.ts';
import { registerMessageMetrics } from './metrics/messages.ts';
import { type CountedWorkload, registerRequests } from './metrics/requests.ts';
import type { NodeObserver } from './node-options.ts';
import type { WorkloadObserver } from './observer.ts';

/** The observers that update a node's metrics. Pass them to the workload and to the `MaelstromNode`. */
export interface NodeMetrics<Machine> {
  readonly workload: WorkloadObserver<Machine>;
  readonly node: NodeObserver;
}

/**
 * Registers all metrics of a node in `registry`, except those of a write-ahead log.
 *
 * @param bufferedBytes returns the number of bytes waiting to be written to stdout
 * @param clock the node's clock; default: the real one
 */
export function registerNodeMetrics<Machine>(
  registry: Registry,
  workload: CountedWorkload<Machine>,
  version: string,
  bufferedBytes: () => number,
  clock?: Clock,
): NodeMetrics<Machine> {
  const raft = registerRaftMetrics(
    registry,
    clock === undefined ? { version } : { version, clock },
  );
  const traffic = registerLinkTraffic(registry);
  const requests = registerRequests(registry, workload);
  const lines = registerMessageMetrics(registry, Object.keys(workload.requests), bufferedBytes);
  registerProcessFamilies(registry);
  registerNodejsFamilies(registry);

  return {
    workload: {
      ...raft.observer,
      ...requests,
      onMalformedPeerMessage: raft.onMalformedPeerMessage,
      onStart(replica, machine, sessions) {
        raft.attach(replica);
        requests.onStart?.(replica, machine, sessions);
      },
      onLoaded(...loaded) {
        raft.observer.onLoaded?.(...loaded);
        traffic.begin(raft.peers());
      },
    },
    node: { ...lines, ...traffic.node },
  };
}
