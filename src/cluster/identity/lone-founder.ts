/**
 * The sole initial member of a cluster needs no peer to bootstrap. So if it is wiped after the cluster has grown, and its
 * peers do not connect in time, it bootstraps a second cluster. It gives that cluster up when they do connect.
 */

import type { RaftStatus } from '../../raft/index.ts';
import type { ClusterRecord } from './record.ts';

/** The cluster that a node has been running in. */
export interface OwnCluster {
  readonly initialNodes: readonly string[];
  readonly cluster: ClusterRecord | null;
  readonly status: RaftStatus;
  /** Whether the state machine holds anything that a client or a backup has put there. */
  readonly hasClientData: boolean;
}

/** Whether a node has bootstrapped its cluster alone, and no other node has ever taken part in it. */
export function isLoneFounder({ initialNodes, cluster, status }: OwnCluster): boolean {
  const nodes = [...initialNodes, ...(cluster?.bindings.map(({ node }) => node) ?? [])];
  return nodes.every((node) => node === status.id);
}

/** Whether a node's log can be deleted without loss, because it is empty or its cluster is unused. */
export function isUnused(own: OwnCluster): boolean {
  const { currentTerm, appliedIndex, lastIndex } = own.status;
  if (currentTerm === 0) return true;
  // An entry that is not applied yet may be a client's command.
  return isLoneFounder(own) && !own.hasClientData && appliedIndex === lastIndex;
}
