/**
 * The repair request of a node that is too corrupt to start: see repair-approval.ts. It opens only the network, blocks
 * all Raft messages, and writes nothing. A corrupt node that is still running uses its guard instead.
 */

import { ConnectionError } from '../../common/connection-error.ts';
import type { Disk } from '../../persistence/disk/disk.ts';
import { readErrorOf } from '../../persistence/disk/read-error.ts';
import type { Identity } from '../../persistence/identity.ts';
import { examineIdentity } from '../../persistence/repair/examine.ts';
import { createRandom } from '../../raft/index.ts';
import type { Clock } from '../../replica/index.ts';
import type { Checkpoint, Gate, GatedConnection } from '../transport/gate.ts';
import type { Network } from '../transport/network.ts';
import { Checkpoints, type GuardCheckpoint } from './checkpoints.ts';
import { type Handshake, truncateDescription } from './handshake.ts';
import { bindingOf, type ClusterRecord, mergeRecords } from './record.ts';
import { clusterMismatch } from './rejections.ts';
import {
  describePendingApproval,
  isApproved,
  isChecking,
  type RepairApproval,
} from './repair-approval.ts';
import { examineState } from './state-file.ts';

/** The identity that can still be read from a corrupt directory. Unrecoverable fields are null. */
export interface SurvivingIdentity {
  readonly identity: Identity | null;
  readonly cluster: ClusterRecord | null;
}

/**
 * Reads the directory ID and the cluster record from a corrupt directory, as far as they are intact.
 *
 * @throws ReadError
 */
export async function readSurvivingIdentity(disk: Disk): Promise<SurvivingIdentity> {
  const nullUnlessReadError = (error: unknown) =>
    readErrorOf(error) === null ? null : Promise.reject(error);
  const readIdentity = async () => (await examineIdentity(disk, await disk.list())).identity;
  const identity = await readIdentity().catch(nullUnlessReadError);
  const state = await examineState(disk).catch(nullUnlessReadError);
  return { identity, cluster: state === null || 'problem' in state ? null : state.cluster };
}

export interface RepairRequestOptions {
  readonly node: string;
  /** The cluster's name on the network. */
  readonly name: string;
  readonly survivingIdentity: SurvivingIdentity;
  /** A description of the corruption. */
  readonly corruption: string;
  /** If false, the node does not request repair, and only notifies its peers so that they report the corruption. */
  readonly requestsRepair: boolean;
  readonly network: Network;
  readonly clock: Clock;
  /** The random run ID that identifies this repair request. */
  readonly run: string;
  /** Called periodically with the reason why the request has not been approved yet. */
  readonly onWaiting: (reason: string) => void;
}

/** The poll interval of a repair request. */
const tickMs = 250;

/**
 * A repair request times out after this many milliseconds in which no member was verifying its own files. The node
 * should then try to start again, because the disk failure may have been transient and may have affected all members.
 */
const idleTimeoutMs = 30_000;

/** How long to wait for the peers to connect, if the node reports its corruption without requesting repair. */
const reportTimeoutMs = 1000;

export class RepairRequest implements Gate {
  /** The voters, as last reported by a member. Null before the first report. */
  voters: readonly string[] | null = null;
  readonly #options: RepairRequestOptions;
  readonly #checkpoints = new Checkpoints();
  readonly #handshake: Handshake;
  #peers: readonly string[] = [];
  #idleMs = 0;
  readonly #end = Promise.withResolvers<RepairApproval | null>();

  constructor(options: RepairRequestOptions) {
    this.#options = options;
    const { node, survivingIdentity, run, requestsRepair } = options;
    const { identity, cluster } = survivingIdentity;
    const corruption = truncateDescription(options.corruption);
    this.#handshake = {
      run,
      version: 1,
      directory: identity?.store ?? bindingOf(cluster, node)?.directory ?? run,
      contents: 'empty',
      // Peers compare their logs with the high-water marks in this record, to detect whether they have lost data too.
      cluster,
      proposal: null,
      pledge: null,
      loss: corruption,
      mayRejoin: true,
      rejoinsAs: null,
      formerRoles: null,
      damage: corruption,
      isUnreadable: false,
      voters: [],
      isPetitioning: requestsRepair,
      checked: [],
      consents: [],
    };
  }

  /**
   * Runs the request, and closes the network. Resolves to the approval, or to null if none was received.
   *
   * @throws Error when the node's address is in use
   */
  async run(): Promise<RepairApproval | null> {
    const { node: id, name: cluster, network, clock, run } = this.#options;
    const ignore = (): void => {};
    const links = await network.open({
      id,
      cluster,
      isDurable: true,
      clock,
      random: createRandom(Buffer.from(run).readUInt32BE()),
      gate: this,
      receive: ignore,
      lost: ignore,
      added: ignore,
    });
    this.#peers = links.peers;
    const stopTicks = clock.every(tickMs, () => this.#tick());
    const approval = await this.#end.promise;
    stopTicks();
    await links.close();
    return approval;
  }

  /** Cancels the request. */
  stop(): void {
    this.#end.resolve(null);
  }

  begin(): void {}

  watch(peer: string, connection: GatedConnection): Checkpoint {
    return this.#checkpoints.add(peer, connection, {
      createHandshake: () => JSON.stringify(this.#handshake),
      onHandshake: (checkpoint, handshake) => this.#onHandshake(checkpoint, handshake),
    });
  }

  /** @throws Error saying why the peer is refused */
  #onHandshake(checkpoint: GuardCheckpoint, handshake: Handshake | null): void {
    const { node, corruption, run } = this.#options;
    const { peer, connection } = checkpoint;
    const refusal = clusterMismatch({ node, ...this.#handshake }, peer, handshake);
    if (refusal !== null) throw new ConnectionError('otherHistory', refusal);
    const isFirst = checkpoint.peerHandshake === undefined;
    checkpoint.peerHandshake = handshake;
    if (isFirst && handshake !== null && !connection.isOutgoing)
      connection.tell(checkpoint.greeting());
    const cluster = this.#ownCluster(handshake?.cluster ?? null);
    if (cluster !== null && handshake?.voters.length) this.voters = handshake.voters;
    if (cluster !== null && isApproved(new Map([[peer, handshake]]), run))
      this.#end.resolve({ corruption, cluster });
  }

  /**
   * Returns the cluster record that a peer has reported, if the IDs still readable on this node's disk prove that this
   * node belongs to the peer's cluster. Otherwise returns null.
   */
  #ownCluster(reported: ClusterRecord | null): ClusterRecord | null {
    const { cluster, directory } = this.#handshake;
    if (reported === null) return null;
    if (cluster !== null) return mergeRecords(cluster, reported);
    return bindingOf(reported, this.#options.node)?.directory === directory ? reported : null;
  }

  #tick(): void {
    const { node, run, requestsRepair, onWaiting } = this.#options;
    const handshakes = this.#checkpoints.handshakes();
    this.#idleMs += tickMs;
    if (!requestsRepair) {
      if (this.#checkpoints.hasTriedAll || this.#idleMs >= reportTimeoutMs) this.stop();
      return;
    }
    const foreignPeers = [...handshakes].filter(
      ([, it]) => it?.cluster && !this.#ownCluster(it.cluster),
    );
    const busy = [...handshakes.values()].filter((handshake) => isChecking(handshake, run));
    // Peers do not verify their files for a requester that is no longer a member.
    const isChecked = busy.some((it) => bindingOf(it?.cluster ?? null, node)?.directory !== null);
    if (foreignPeers.length > 0)
      onWaiting(
        'the files of this node do not prove that it belongs to the same cluster as its peers',
      );
    else if (busy.length > 0 && !isChecked)
      onWaiting('the peers of this node do not list it as a member');
    else onWaiting(describePendingApproval(this.#peers, handshakes, run));
    if (isChecked) this.#idleMs = 0;
    if (this.#idleMs >= idleTimeoutMs) this.stop();
  }
}
