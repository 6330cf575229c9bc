/**
 * Decides when a node may take or accept a snapshot. A snapshot replaces the log, so it cannot be undone.
 *
 * A node takes none while its state may be wrong, or while it runs a newer machine version than the cluster: the other
 * members could not read that snapshot, and the node could not be rolled back. But the log is held in memory, so it takes
 * one when the log reaches its size limit. It then leaves leadership to older members, which drop such a snapshot.
 */

import type { NodeId, RaftStatus } from '../../raft/index.ts';
import type { PeerMessage } from '../../replica/index.ts';
import type { Verdict } from '../divergence/verdict.ts';
import type { Warnings } from '../warnings.ts';
import type { RegistryMachine } from './registry-machine.ts';
import { decodeRegistry, hasCompleteRegistry } from './registry-snapshot.ts';

export interface SnapshotGateOptions {
  /** The version of this node's machine; 0 for none. */
  readonly version: number;
  /** The lowest version that any member runs, as far as this node knows. */
  readonly clusterVersion: () => number;
  readonly machine: Pick<RegistryMachine<never>, 'registry' | 'snapshotVersion' | 'isReplayOver'>;
  readonly verdict: Verdict;
  readonly warnings: Warnings;
}

export class SnapshotGate {
  readonly #options: SnapshotGateOptions;

  constructor(options: SnapshotGateOptions) {
    this.#options = options;
  }

  /** Whether the node may take a snapshot although its log is not full. */
  get isOpen(): boolean {
    const { version, clusterVersion, machine, verdict } = this.#options;
    if (!machine.isReplayOver || verdict.objection !== null) return false;
    return version <= Math.max(clusterVersion(), machine.snapshotVersion);
  }

  /** Whether some member cannot read this node's snapshot. */
  get isAheadOfCluster(): boolean {
    return this.#options.machine.snapshotVersion > this.#options.clusterVersion();
  }

  /** Returns the voter to which this node must transfer leadership, or null. */
  successorIn({ peers, membership, electionTicks }: RaftStatus): NodeId | null {
    const { registry, snapshotVersion } = this.#options.machine;
    // In a new cluster, a member may just not have reported its version yet.
    if (!this.isAheadOfCluster || registry.isNew) return null;
    const older = peers.find(
      ({ peer, mode, isBehind, ticksSinceContact }) =>
        membership.voters.includes(peer) &&
        (registry.versions.get(peer) ?? 0) < snapshotVersion &&
        mode === 'replicate' &&
        !isBehind &&
        ticksSinceContact < electionTicks,
    );
    return older?.peer ?? null;
  }

  /** False for the first chunk of a snapshot that is too new for this node, unless the commands are too. */
  admits(message: PeerMessage<unknown, unknown>): boolean {
    const { version, warnings } = this.#options;
    if (message.kind !== 'snapshotRequest' || message.offset > 0) return true;
    const header = hasCompleteRegistry(message.data) ? tryDecode(message.data) : null;
    if (header === null || header.version <= version || header.registry.usedVersion > version) {
      warnings.clear('RAFTWRIGHT_SNAPSHOT_REFUSED');
      return true;
    }
    warnings.raise(
      'RAFTWRIGHT_SNAPSHOT_REFUSED',
      `the snapshot of ${message.from} has machine version ${header.version}, so this node can catch up only from a ` +
        'leader with its own version, or after an upgrade. See docs/library/upgrades.md',
    );
    return false;
  }
}

/** Returns null for a malformed header, which the restore reports. */
function tryDecode(data: Uint8Array): ReturnType<typeof decodeRegistry> | null {
  try {
    return decodeRegistry(data);
  } catch {
    return null;
  }
}
