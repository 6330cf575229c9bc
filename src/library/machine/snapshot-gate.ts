/**
 * Decides when a node may take or accept a snapshot. A snapshot replaces the log, so it cannot be undone.
 *
 * A node takes none while its state may be wrong. Nor does it while it runs a newer machine version than the cluster: the
 * other members could not read that snapshot, and the node could not be rolled back. But the log is held in memory, so it
 * takes one when the log is full. It then leaves leadership to older members, which drop such a snapshot.
 */

import type { NodeId, RaftStatus } from '../../raft/index.ts';
import type { PeerMessage } from '../../replica/index.ts';
import type { MachineChecks } from '../divergence/machine-checks.ts';
import type { Warnings } from '../warnings.ts';
import type { RegistryMachine } from './registry-machine.ts';
import { decodeRegistry, hasCompleteRegistry, type RegistrySnapshot } from './registry-snapshot.ts';

type SnapshotRequest = Extract<PeerMessage<unknown, unknown>, { kind: 'snapshotRequest' }>;

export interface SnapshotGateOptions {
  /** The version of this node's machine; 0 for none. */
  readonly version: number;
  /** The lowest version that any member runs, as far as this node knows. */
  readonly clusterVersion: () => number;
  readonly machine: Pick<
    RegistryMachine<never>,
    'registry' | 'snapshotVersion' | 'isReplaying' | 'isReplayOver'
  >;
  readonly checks: MachineChecks | null;
  /** Whether the log must not grow any further. */
  readonly isLogFull: () => boolean;
  readonly warnings: Warnings;
}

export class SnapshotGate {
  readonly #options: SnapshotGateOptions;
  #isPostponed = false;
  /** The snapshot that is being received, and its first bytes, up to the end of its registry. */
  #incoming = { key: '', prefix: Buffer.alloc(0) };

  constructor(options: SnapshotGateOptions) {
    this.#options = options;
  }

  /** Called when a snapshot is due. Returns whether to take it now, and otherwise postpones it. */
  allowsSnapshot(): boolean {
    this.#isPostponed = !this.#isOpen;
    return !this.#isPostponed;
  }

  /** Asks for a snapshot as soon as one is allowed. */
  postpone(): void {
    this.#isPostponed = true;
  }

  get isPostponedDue(): boolean {
    return this.#isPostponed && this.#isOpen;
  }

  get #isOpen(): boolean {
    const { version, clusterVersion, machine, checks, isLogFull } = this.#options;
    // A stored log is in memory already, so a snapshot during its replay would save nothing.
    if (checks?.objection || (machine.isReplaying && !machine.isReplayOver)) return false;
    const isReadable = version <= Math.max(clusterVersion(), machine.snapshotVersion);
    return (machine.isReplayOver && isReadable) || isLogFull();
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

  /** False for the chunks of a snapshot that is too new for this node, unless the commands are too. */
  admits(message: PeerMessage<unknown, unknown>): boolean {
    const { version, warnings } = this.#options;
    if (message.kind !== 'snapshotRequest') return true;
    const header = this.#headerOf(message);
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

  /** Returns null until the whole registry has arrived. That may take several chunks: a retransmission has one byte. */
  #headerOf({ from, snapshot, offset, data }: SnapshotRequest): RegistrySnapshot | null {
    const key = `${from} ${snapshot.index}`;
    let prefix = key === this.#incoming.key ? this.#incoming.prefix : Buffer.alloc(0);
    if (!hasCompleteRegistry(prefix) && offset <= prefix.length)
      prefix = Buffer.concat([prefix, data.subarray(prefix.length - offset)]);
    this.#incoming = { key, prefix };
    return hasCompleteRegistry(prefix) ? tryDecode(prefix) : null;
  }
}

/** Returns null for a malformed header, which the restore reports. */
function tryDecode(data: Uint8Array): RegistrySnapshot | null {
  try {
    return decodeRegistry(data);
  } catch {
    return null;
  }
}
