/**
 * The identity guard excludes nodes of other clusters, and members that have lost data, from Raft.
 *
 * Raft is safe only if each node keeps its persistent state, and a name always refers to the same node. But operators
 * reuse names and addresses, and disks get wiped, rolled back and copied. The guard therefore sits between a replica
 * and its network, and identifies members by their data directories:
 *
 * - Each cluster (bootstrap.ts) and each directory has a random ID.
 * - Members record which directory is bound to each name, and the high-water mark of its log (record.ts).
 * - Nodes exchange these records when they connect (handshake.ts). Raft messages are delivered only between directories
 *   that the same cluster has admitted (admission.ts) and that have lost no data (rejections.ts).
 *
 * A node with corrupt files needs the cluster's approval before it quarantines them (repair-approval.ts). A member
 * that rejoins gets the role that it had (former-roles.ts).
 *
 * Kafka's KIP-853 also identifies a voter by its directory. docs/internals/identity.md lists the undetectable cases.
 */

import { ConnectionError } from '../../common/connection-error.ts';
import type { Disk } from '../../persistence/disk/disk.ts';
import { readIdentity } from '../../persistence/identity.ts';
import type { ScrubStep } from '../../persistence/integrity/file-corruption.ts';
import type { StoredLog } from '../../persistence/log-store.ts';
import { markLogForDiscard } from '../../persistence/open-store.ts';
import { hasQuorum, membersOf, type NodeId, type RaftView } from '../../raft/index.ts';
import type {
  Cancel,
  Clock,
  ControlOutcome,
  Observer,
  PeerMessage,
  Replica,
} from '../../replica/index.ts';
import type { Checkpoint, Gate, GatedConnection } from '../transport/gate.ts';
import { Checkpoints, type GuardCheckpoint, type SentHandshake } from './checkpoints.ts';
import type { RejoinRole } from './former-roles.ts';
import type { Handshake, PeerHandshakes } from './handshake.ts';
import { HealthTracker } from './health-tracker.ts';
import { IdentityTracker } from './identity-tracker.ts';
import { MembershipChanges } from './membership-changes.ts';
import { committedMembership, membershipOf } from './positions.ts';
import type { ClusterRecord } from './record.ts';
import { describePendingApproval, isIntact, type RepairApproval } from './repair-approval.ts';
import type { Standing } from './standing.ts';
import { emptyState, type GuardState, readState, StateSaver } from './state-file.ts';

/** A peer that the guard has rejected, because it belongs to another cluster or history. */
export interface ForeignPeer {
  readonly reason: string;
  readonly cluster: ClusterRecord | null;
}

export interface GuardOptions {
  readonly node: string;
  /** The nodes that may bootstrap the cluster. */
  readonly initialNodes: readonly string[];
  /** The node's directory. */
  readonly disk: Disk;
  readonly clock: Clock;
  /** Returns a new random id at each call. */
  readonly createId: () => string;
  /**
   * Called when a node with a restored backup is admitted to a cluster that it has not bootstrapped. The callee must
   * restart the node: closing the guard discards the log. Omit it if a restored node can only ever reach nodes with the
   * same backup. Such a node is rejected instead of replacing a member.
   */
  readonly onBackupObsolete?: () => void;
  /** Whether the node asks to rejoin after data loss. Otherwise it waits for an operator. */
  readonly mayRejoin: boolean;
  /**
   * Returns the role in which a rejoining peer is added again, or null if an operator has removed it. Set it if the
   * state machine keeps the member list. Otherwise operators must change the membership through the guard.
   */
  readonly returningRole?: (peer: string) => RejoinRole | null;
  /** Called when a foreign peer is rejected, and with null when a peer is not foreign. */
  readonly onPeerChecked?: (peer: string, foreign: ForeignPeer | null) => void;
  /** Whether the OS chose this node's port, so that the node's former peers, if any, do not know its address. */
  readonly hasRandomPort?: boolean;
  /** Called when the admission status or the set of member names changes. */
  readonly onChange: (admissionStatus: Standing) => void;
  /** Called when saving cluster.json starts to fail, and with null when a retry succeeds. */
  readonly onSaveFailed: (error: Error | null) => void;
  /**
   * Verifies all files of this node in response to a peer's repair request. If it finds corruption, it must call
   * `reportFileHealth` before it resolves. The default verifies nothing.
   */
  readonly checkFiles?: () => Promise<void>;
}

/** How often changed high-water marks (the members' durable log positions) are sent and persisted, in milliseconds. */
const tickMs = 250;

/**
 * The startup delay of a sole voter, in ticks. If its directory was wiped, the delay gives its former peers time to
 * connect and reveal the data loss.
 */
const startupDelayTicks = 2;

/** The leader's poll interval while it notifies a member of its removal, in milliseconds. */
const removalPollMs = 20;

/** The components that the guard creates once it has read the data directory. */
interface GuardComponents {
  readonly tracker: IdentityTracker;
  readonly saver: StateSaver;
}

export class Guard implements Gate {
  readonly #options: GuardOptions;
  readonly #checkpoints = new Checkpoints();
  readonly #changes = new MembershipChanges();
  readonly #health: HealthTracker;
  #components: GuardComponents | null = null;
  #core: RaftView | null = null;
  #isRunning = false;
  #isAbandoned = false;
  #hasSaveFailed = false;
  #ticks = 0;
  /** The version of this node's latest handshake, and the result of `urgentPart` for it. */
  #latestHandshake = { version: 0, urgent: '' };
  #reported = '';
  #stopTicks: Cancel = () => {};
  #cancelReconcile: Cancel = () => {};
  /** Receives the replica's events. The caller must register this observer with the replica. */
  readonly observer: Observer;

  constructor(options: GuardOptions) {
    this.#options = options;
    const { checkFiles = async () => {} } = options;
    this.#health = new HealthTracker({ checkFiles, onChecked: () => this.#reconcile() });
    let committed: unknown = null;
    this.observer = {
      onLoaded: (core) => {
        this.#core = core;
      },
      onRoleChange: () => this.#reconcileAfter(0),
      onApplied: () => {
        const membership = this.#core && committedMembership(this.#core);
        if (membership !== committed) this.#reconcileAfter(0);
        committed = membership;
      },
    };
  }

  /**
   * Reads the directory ID and cluster.json. Call this after the log store is loaded, and before the network is opened.
   *
   * @throws StoreRefusal when cluster.json is corrupt
   */
  async load(log: StoredLog<unknown>): Promise<void> {
    const { disk, onSaveFailed, onBackupObsolete } = this.#options;
    const mayDiscardBackup = onBackupObsolete !== undefined;
    const { store: directory } = await readIdentity(disk);
    const state = await readState(disk);
    const saver = new StateSaver(disk, state, (failure) => {
      if (this.#hasSaveFailed !== (failure !== null)) onSaveFailed(failure);
      this.#hasSaveFailed = failure !== null;
      this.#reconcile();
    });
    this.#components = {
      saver,
      tracker: new IdentityTracker({ ...this.#options, directory, state, log, mayDiscardBackup }),
    };
  }

  /** Attaches the replica, which the guard uses to change the membership when a peer rejoins. */
  attach(replica: Pick<Replica<never, never, never>, 'changeMembership'>): void {
    this.#changes.replica = replica;
  }

  begin(): void {
    this.#isRunning = true;
    this.#stopTicks = this.#options.clock.every(tickMs, () => {
      this.#ticks++;
      this.#reconcile(true);
    });
    this.#reconcileAfter(0);
  }

  /** Persists any pending state. Call this before the store is closed. */
  async close(): Promise<void> {
    if (!this.#isRunning) return;
    this.#isRunning = false;
    this.#stopTicks();
    this.#cancelReconcile();
    const { tracker, saver } = this.#loadedComponents;
    tracker.recordProgress(this.#core);
    const stateWithoutLog = this.#isAbandoned ? emptyState : tracker.stateWithoutBackup;
    // The log must be empty before the directory joins or leaves a cluster.
    if (stateWithoutLog !== null) await markLogForDiscard(this.#options.disk);
    await saver.saveLast(stateWithoutLog ?? tracker.state);
  }

  /** Makes `close` discard the log and the cluster record. The log must be unused: see lone-founder.ts. */
  abandonCluster(): void {
    this.#isAbandoned = true;
  }

  /** Changes the membership for an operator. No rejoin that began earlier can undo the change. */
  async changeMembership(
    voters: readonly NodeId[],
    learners: readonly NodeId[],
  ): Promise<ControlOutcome> {
    if (this.#core === null) return { kind: 'stopped' };
    return await this.#changes.forOperator({ voters, learners }, this.#core, (position) => {
      if (!this.#isRunning) return;
      this.#loadedComponents.tracker.recordOperatorChange(position);
      this.#reconcile();
    });
  }

  /** Verifies cluster.json, and rewrites it if it is corrupt. Finish iterating before calling `close`. */
  async *scrub(): AsyncIterable<ScrubStep> {
    yield await this.#loadedComponents.saver.scrub();
  }

  get #loadedComponents(): GuardComponents {
    if (this.#components === null) throw new Error('the identity guard must be loaded before use');
    return this.#components;
  }

  /** Whether the network has started this guard, and the guard has not been closed yet. */
  get isRunning(): boolean {
    return this.#isRunning;
  }

  /**
   * Whether this node is the leader and a quorum by itself. Such a node can commit even with all connections blocked.
   */
  get isSoleVoterLeader(): boolean {
    return this.#core?.role.kind === 'leader' && isSoleVoter(this.#core);
  }

  get admissionStatus(): Standing {
    return this.#loadedComponents.tracker.admissionStatus(this.#core);
  }

  /** The cluster record. Null until this node is admitted to a cluster that has a cluster ID. */
  get cluster(): ClusterRecord | null {
    return this.#components?.tracker.state.cluster ?? null;
  }

  /** Whether this node is rejoining with a new directory, and has not regained its role as voter or learner yet. */
  get isRejoining(): boolean {
    return this.#components?.tracker.state.isRejoining ?? false;
  }

  /** Reports the health of this node's files to its peers. Clearing the corruption cancels any repair request. */
  reportFileHealth(corruption: string | null, isUnreadable: boolean): void {
    if (corruption === this.#health.corruption && isUnreadable === this.#health.isUnreadable)
      return;
    this.#health.corruption = corruption;
    this.#health.isUnreadable = isUnreadable;
    if (corruption === null) this.#health.onApproval = null;
    this.#reconcile();
  }

  /** Describes the corruption that this node or another member has reported, or returns null. */
  corruptionOf(node: string): string | null {
    const { corruption, peerCorruption } = this.#health;
    return node === this.#options.node ? corruption : (peerCorruption.get(node) ?? null);
  }

  /** Requests approval to quarantine this node's corrupt files. The node keeps voting in the meantime. */
  requestRepair(onApproval: (approval: RepairApproval) => void): void {
    this.#health.onApproval = onApproval;
    this.#reconcileAfter(0);
  }

  /** Explains why the repair request has not been approved yet. */
  get pendingApprovalReason(): string {
    const members = this.#core === null ? [] : membersOf(membershipOf(this.#core));
    const peers = members.filter((node) => node !== this.#options.node);
    return describePendingApproval(
      peers,
      this.#checkpoints.handshakes(),
      this.#loadedComponents.tracker.run,
    );
  }

  /** The other voters that are connected and report healthy files. */
  get #intactVoters(): NodeId[] {
    const handshakes = this.#checkpoints.handshakes();
    const voters = this.#core === null ? [] : membershipOf(this.#core).voters;
    return voters.filter((voter) => {
      const handshake = handshakes.get(voter);
      return this.connectedMs(voter) !== null && (!handshake || isIntact(handshake));
    });
  }

  /** Whether another member has corrupt or unreadable files, and no other voter is intact. */
  get isCorruptionWidespread(): boolean {
    const handshakes = [...this.#checkpoints.handshakes().values()];
    const hasOthers = handshakes.some((handshake) => handshake?.damage || handshake?.isUnreadable);
    return hasOthers && this.#intactVoters.length === 0;
  }

  /**
   * Leadership transfer targets: intact voters that have persisted all committed entries and keep up with applying
   * them, most up to date first.
   */
  get transferTargets(): NodeId[] {
    if (this.#core?.role.kind !== 'leader') return [];
    const { role, commitIndex } = this.#core;
    const intact = this.#intactVoters;
    return role.progress
      .filter(({ peer, matchIndex }) => intact.includes(peer) && matchIndex >= commitIndex)
      .filter(({ isBehind }) => !isBehind)
      .sort((a, b) => b.matchIndex - a.matchIndex)
      .map(({ peer }) => peer);
  }

  /** Whether a connected peer reports that it has lost data. */
  hasLostData(node: string): boolean {
    const handshake = this.#checkpoints.handshakes().get(node);
    return Boolean(handshake?.loss) && handshake?.damage === null;
  }

  /** How long the connection to a peer has been open for Raft messages, in milliseconds; null if it is not open. */
  connectedMs(peer: string): number | null {
    const sinceMs = this.#checkpoints.openSinceMs(peer);
    return sinceMs === null ? null : this.#options.clock.now() - sinceMs;
  }

  /** Whether the replica must suspend its Raft ticks, to prevent this node from campaigning. False on a leader. */
  readonly isHeld = (core: RaftView): boolean => {
    if (!this.#isRunning || core.role.kind === 'leader') return false;
    const { tracker, saver } = this.#loadedComponents;
    if (tracker.isCatchingUp(core)) return true;
    // Only a sole voter must be held back: any other node cannot get votes while its connections are blocked.
    if (!isSoleVoter(core)) return false;
    return !this.#hasStartupDelayPassed(true) || !tracker.mayParticipate(core, saver.saved);
  };

  #hasStartupDelayPassed(isTick: boolean): boolean {
    return this.#options.hasRandomPort === true || (isTick && this.#ticks >= startupDelayTicks);
  }

  /** Whether a message from an accepted connection may be delivered to the replica. */
  admits(message: PeerMessage<unknown, unknown>): boolean {
    return this.#core === null || this.#loadedComponents.tracker.admits(message, this.#core);
  }

  watch(peer: string, connection: GatedConnection): Checkpoint {
    return this.#checkpoints.add(peer, connection, {
      createHandshake: (checkpoint) => {
        checkpoint.lastSent = this.#currentHandshake();
        return checkpoint.lastSent.text;
      },
      onHandshake: (checkpoint, handshake) => this.#onHandshake(checkpoint, handshake),
      onClosed: () => this.#reconcileAfter(0),
    });
  }

  /** @throws Error saying why the peer is refused */
  #onHandshake(checkpoint: GuardCheckpoint, handshake: Handshake | null): void {
    if (!this.#isRunning || !this.#checkpoints.has(checkpoint)) return;
    const { tracker } = this.#loadedComponents;
    const hasOnlyMarks =
      handshake !== null && checkpoint.peerHandshake?.version === handshake.version;
    checkpoint.peerHandshake = handshake;
    if (!hasOnlyMarks) tracker.recordProgress(this.#core);
    const refusal =
      this.#checkCluster(checkpoint.peer, handshake) ??
      this.#checkpoints.resolveDuplicates(checkpoint) ??
      tracker.recordHandshake(checkpoint.peer, handshake, this.#core);
    if (refusal === null) {
      if (!hasOnlyMarks || this.admissionStatus.kind === 'lost') this.#reconcile();
      return;
    }
    // Send this node's handshake first, so that the peer can work out why it is rejected.
    if (handshake !== null) checkpoint.connection.tell(checkpoint.greeting());
    this.#checkpoints.delete(checkpoint);
    this.#reconcile();
    throw refusal;
  }

  /** Returns why a peer is not part of this node's cluster, or null, and reports the result. */
  #checkCluster(peer: string, handshake: Handshake | null): Error | null {
    const reason = this.#loadedComponents.tracker.clusterMismatch(peer, handshake);
    const foreign = reason === null ? null : { reason, cluster: handshake?.cluster ?? null };
    this.#options.onPeerChecked?.(peer, foreign);
    return reason === null ? null : new ConnectionError('otherHistory', reason);
  }

  #reconcileAfter(ms: number): void {
    this.#cancelReconcile();
    if (this.#isRunning)
      this.#cancelReconcile = this.#options.clock.after(ms, () => this.#reconcile());
  }

  /**
   * Updates the identity state from the peers' latest handshakes. Changes that affect only the members' log positions
   * are saved and sent only when `isTick` is true.
   */
  #reconcile(isTick = false): void {
    if (!this.#isRunning) return;
    const { tracker, saver } = this.#loadedComponents;
    let handshakes = this.#checkpoints.handshakes();
    const dialed = this.#checkpoints.handshakes(true);
    const { hasTriedAll } = this.#checkpoints;
    const hasWaited = this.#hasStartupDelayPassed(isTick);
    const core = this.#core;
    const hadCluster = this.cluster !== null;
    tracker.advance({ handshakes, dialed, core, hasTriedAll, hasWaited }, saver.saved);
    if (!hadCluster && this.cluster !== null) {
      this.#rejectOtherClusters();
      handshakes = this.#checkpoints.handshakes();
    }
    if (tracker.isNotifyingRemovedMember) this.#reconcileAfter(removalPollMs);
    if (core !== null && this.#changes.isIdle && !this.#options.returningRole)
      tracker.noteFormerRoles(handshakes, core);
    const isUrgent = !isTick && urgentPart(tracker.state) !== urgentPart(saver.saved);
    if (isTick || (isUrgent && !this.#hasSaveFailed)) saver.save(tracker.state);
    this.#health.update(handshakes, tracker, core);
    this.#updateCheckpoints(isTick);
    this.#advanceRejoins(handshakes);
    this.#report();
    if (tracker.stateWithoutBackup !== null && this.#changes.replica !== null)
      this.#options.onBackupObsolete?.();
  }

  /**
   * Checks the open connections against the cluster that this node has just joined. Until then it accepted members of
   * any cluster, and it must not bind a name to the directory of such a peer.
   */
  #rejectOtherClusters(): void {
    for (const checkpoint of this.#checkpoints) {
      const { peer, peerHandshake, connection } = checkpoint;
      if (peerHandshake === undefined) continue;
      const refusal = this.#checkCluster(peer, peerHandshake);
      if (refusal === null) continue;
      this.#checkpoints.delete(checkpoint);
      connection.refuse(refusal);
    }
  }

  #updateCheckpoints(isTick: boolean): void {
    const { tracker, saver } = this.#loadedComponents;
    const current = this.#currentHandshake();
    const mayParticipate = tracker.mayParticipate(this.#core, saver.saved);
    for (const checkpoint of this.#checkpoints) {
      const { peer, connection, peerHandshake, lastSent, isOpen: wasOpen } = checkpoint;
      if (peerHandshake === undefined) continue;
      // Each peer has an inbound and an outbound connection. Send high-water marks only on the outbound one.
      const hasMarks = isTick && connection.isOutgoing && lastSent?.text !== current.text;
      if (peerHandshake !== null && (hasMarks || lastSent?.version !== current.version)) {
        checkpoint.lastSent = current;
        connection.tell(current.text);
      }
      checkpoint.isOpen = mayParticipate && tracker.trusts(peer, peerHandshake);
      if (checkpoint.isOpen === wasOpen) continue;
      checkpoint.openSinceMs = wasOpen ? null : this.#options.clock.now();
      if (!wasOpen) connection.onOpen();
    }
  }

  #currentHandshake(): SentHandshake {
    const { tracker, saver } = this.#loadedComponents;
    tracker.recordProgress(this.#core);
    const health = this.#health.health(this.#checkpoints.handshakes(), tracker, this.#core);
    const handshake = { ...tracker.handshake(this.#core, saver.saved), ...health };
    const urgent = urgentPart(handshake);
    if (urgent !== this.#latestHandshake.urgent)
      this.#latestHandshake = { version: this.#latestHandshake.version + 1, urgent };
    const { version } = this.#latestHandshake;
    return { version, text: JSON.stringify({ version, ...handshake }) };
  }

  #advanceRejoins(handshakes: PeerHandshakes): void {
    const { tracker, saver } = this.#loadedComponents;
    const [core, cluster] = [this.#core, this.cluster];
    if (core === null || cluster === null) return;
    const { returningRole = (peer) => tracker.returningRole(peer, handshakes, core, saver.saved) } =
      this.#options;
    this.#changes.advanceRejoins(cluster, core, handshakes, returningRole);
  }

  #report(): void {
    const { admissionStatus, cluster } = this;
    const generations = cluster?.bindings.map(({ node, generation }) => [node, generation]);
    const text = JSON.stringify([admissionStatus, generations]);
    if (text === this.#reported) return;
    this.#reported = text;
    this.#options.onChange(admissionStatus);
  }
}

const isSoleVoter = (core: RaftView): boolean =>
  hasQuorum(membershipOf(core), (voter) => voter === core.id);

/**
 * Serializes the fields whose changes must be saved and sent immediately: all except high-water marks and commit
 * indices, which change with each write.
 */
function urgentPart({ cluster, ...rest }: Pick<GuardState, 'cluster'>): string {
  const bindings = cluster?.bindings.map(({ mark: _, ...binding }) => binding);
  const leaders = cluster?.terms.flatMap(({ leader }) => leader ?? []);
  return JSON.stringify([rest, bindings, leaders]);
}
