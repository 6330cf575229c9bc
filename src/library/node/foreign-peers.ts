/** Reports peers of another cluster, and decides what a node does if it has bootstrapped a second one by mistake. */

import {
  bindingOf,
  type ForeignPeer,
  isLoneFounder,
  isUnused,
  type OwnCluster,
} from '../../cluster/identity/index.ts';
import type { Warnings } from '../warnings.ts';

export interface ForeignPeersOptions {
  readonly warnings: Warnings;
  /** Null while no replica runs. */
  readonly ownCluster: () => OwnCluster | null;
  /** Restarts the node without its log and its cluster record. */
  readonly abandonCluster: () => void;
  readonly halt: (reason: string) => void;
}

export class ForeignPeers {
  readonly #options: ForeignPeersOptions;
  /** Why each foreign peer was rejected. */
  readonly #reasons = new Map<string, string>();

  constructor(options: ForeignPeersOptions) {
    this.#options = options;
  }

  /** See `GuardOptions.onPeerChecked`. */
  record(peer: string, foreign: ForeignPeer | null): void {
    const { warnings } = this.#options;
    if (foreign !== null) this.#reasons.set(peer, `rejected ${peer}: ${foreign.reason}`);
    else if (!this.#reasons.delete(peer)) return;
    if (this.#reasons.size === 0) return warnings.clear('RAFTWRIGHT_FOREIGN_CLUSTER');
    warnings.raise('RAFTWRIGHT_FOREIGN_CLUSTER', [...this.#reasons.values()].join('. '));
    if (foreign !== null) this.#yieldTo(peer, foreign);
  }

  #yieldTo(peer: string, { cluster }: ForeignPeer): void {
    const { ownCluster, abandonCluster, halt } = this.#options;
    const own = ownCluster();
    if (!own?.cluster || cluster === null || own.cluster.id === cluster.id) return;
    const { id } = own.status;
    if (!isLoneFounder(own) || bindingOf(cluster, id) === undefined) return;
    if (isUnused(own)) return abandonCluster();
    if (!own.hasClientData) return;
    halt(
      `${id} has bootstrapped a cluster alone and has data, but ${peer} belongs to another cluster that has had ${id} as ` +
        `a member. To rejoin that cluster, move the directory of ${id} away, and start it while ${peer} runs. To keep ` +
        `the data of ${id} instead, stop the other cluster. See docs/library/cluster.md#lost-data`,
    );
  }
}
