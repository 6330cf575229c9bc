/** The state and decision logic of the identity guard, without timers or I/O. */

import { ConnectionError } from '../../common/connection-error.ts';
import type { StoredLog } from '../../persistence/log-store.ts';
import { hasQuorum, type RaftView } from '../../raft/index.ts';
import type { PeerMessage, PeerMessageKind } from '../../replica/index.ts';
import { admittedBindings, hasRole, newClaims, releasedBindings } from './admission.ts';
import { ClusterJoiner, type PeerView } from './cluster-joiner.ts';
import {
  type FormerRoles,
  formerRoleOf,
  mergeFormerRoles,
  noFormerRoles,
  type RejoinRole,
  withFormerRole,
} from './former-roles.ts';
import {
  type Contents,
  type FileHealth,
  type Handshake,
  type PeerHandshakes,
  runsWithoutIdentity,
} from './handshake.ts';
import {
  committedMembership,
  durablePosition,
  hasMember,
  lastPosition,
  localPosition,
  membershipOf,
  withProgress,
} from './positions.ts';
import {
  type Binding,
  bindingOf,
  type ClusterRecord,
  isBefore,
  isSameClaim,
  maxPosition,
  mergeRecords,
  type Position,
  withBindings,
  withMark,
  zeroPosition,
} from './record.ts';
import { clusterMismatch, dataLossReason, type NodeIdentity } from './rejections.ts';
import type { Standing } from './standing.ts';
import type { GuardState } from './state-file.ts';

export interface IdentityTrackerOptions {
  readonly node: string;
  readonly initialNodes: readonly string[];
  readonly directory: string;
  readonly state: GuardState;
  /** The log as loaded at startup. */
  readonly log: StoredLog<unknown>;
  readonly createId: () => string;
  readonly mayDiscardBackup: boolean;
  readonly mayRejoin: boolean;
}

const electionMessageKinds: ReadonlySet<PeerMessageKind> = new Set([
  'preVoteRequest',
  'preVoteResponse',
  'voteRequest',
  'voteResponse',
  'timeoutNow',
]);

export class IdentityTracker {
  readonly #node: string;
  readonly #directory: string;
  /** The run ID, which is chosen at random for each process. */
  readonly run: string;
  readonly #mayRejoin: boolean;
  /** The term and last index on disk, used until the Raft core has started. */
  readonly #stored: Position;
  readonly #joiner: ClusterJoiner;
  /**
   * The position of the last committed entry at the time when this node's data directory took over the name of a
   * removed member. Null if the name was new.
   */
  #takeover: Position | null = null;
  /** The in-memory state, which may be newer than cluster.json. */
  state: GuardState;
  /**
   * Whether the leader is still notifying a removed member of its removal. The member's name is released afterwards.
   */
  isNotifyingRemovedMember = false;

  constructor(options: IdentityTrackerOptions) {
    const { node, directory, initialNodes, createId, log } = options;
    this.#node = node;
    this.#directory = directory;
    this.run = createId();
    this.#mayRejoin = options.mayRejoin;
    const index = Math.max(log.entries.at(-1)?.index ?? 0, log.snapshot?.index ?? 0);
    this.#stored = { term: log.hardState.currentTerm, index };
    const found = contentsOf(log, index);
    // A node that can discard its backup may be a member that has lost its data, like a node with an empty directory.
    const hasBackup = found === 'restored' && options.mayDiscardBackup;
    const contents = hasBackup ? 'empty' : found;
    this.#joiner = new ClusterJoiner({
      node,
      directory,
      initialNodes,
      createId,
      contents,
      hasBackup,
    });
    this.state = options.state;
    this.#setCluster(options.state.cluster);
  }

  /** See `ClusterJoiner`. */
  get stateWithoutBackup(): GuardState | null {
    return this.#joiner.stateWithoutBackup;
  }

  get #self(): NodeIdentity {
    const { contents } = this.#joiner;
    return { node: this.#node, directory: this.#directory, contents, cluster: this.state.cluster };
  }

  get #localBinding(): Binding | undefined {
    return bindingOf(this.state.cluster, this.#node);
  }

  #setCluster(cluster: ClusterRecord | null): void {
    this.state = { ...this.state, cluster };
    const own = this.#localBinding;
    this.#takeover = own?.isAdmitted && own.generation > 0 ? own.since : null;
  }

  #localPosition(core: RaftView | null): Position {
    return core === null ? this.#stored : localPosition(core);
  }

  admissionStatus(core: RaftView | null): Standing {
    const { contents, hasFoundCluster } = this.#joiner;
    const hasCluster = this.state.cluster !== null;
    const reason = hasCluster
      ? dataLossReason(this.#self, this.#localPosition(core))
      : this.#joiner.loss;
    if (reason !== null) return { kind: 'lost', reason };
    if (hasCluster) return { kind: this.#localBinding?.isAdmitted ? 'admitted' : 'waiting' };
    if (contents === 'unidentified') return { kind: 'unidentified' };
    return { kind: hasFoundCluster ? 'waiting' : 'founding' };
  }

  /** Whether this node may participate in Raft. A node that started empty must first persist its cluster record. */
  mayParticipate(core: RaftView | null, saved: GuardState): boolean {
    const { kind } = this.admissionStatus(core);
    const hasRun = this.#joiner.contents === 'unidentified';
    return kind === 'unidentified' || (kind === 'admitted' && (hasRun || saved.cluster !== null));
  }

  /** Whether a peer may participate in Raft. */
  trusts(peer: string, handshake: Handshake | null): boolean {
    const { cluster } = this.state;
    const binding = bindingOf(cluster, peer);
    if (handshake === null) return (binding?.directory ?? null) === null;
    const isUnidentified = runsWithoutIdentity(handshake);
    if (cluster === null) return isUnidentified;
    if (!binding?.isAdmitted || binding.directory !== handshake.directory) return false;
    const reported = bindingOf(handshake.cluster, peer);
    return (
      isUnidentified ||
      (handshake.loss === null && isSameClaim(binding, reported) && reported.isAdmitted)
    );
  }

  /**
   * Whether this node reuses a name, and still lacks the entries that removed the previous member with that name. Until
   * it has them, the configurations in its log refer to that previous member.
   */
  isCatchingUp(core: RaftView): boolean {
    return this.#takeover !== null && isBefore(lastPosition(core), this.#takeover);
  }

  /**
   * Whether to deliver a Raft message. False if it may be addressed to a removed member whose name this node reuses.
   */
  admits(message: PeerMessage<unknown, unknown>, core: RaftView): boolean {
    if (this.#takeover === null || !('term' in message)) return true;
    if (electionMessageKinds.has(message.kind) && this.isCatchingUp(core)) return false;
    return message.term >= this.#takeover.term;
  }

  clusterMismatch(peer: string, handshake: Handshake | null): string | null {
    return clusterMismatch(this.#self, peer, handshake);
  }

  /** Merges the handshake of a peer that `clusterMismatch` accepted. Returns the peer's rejection, or null. */
  recordHandshake(peer: string, handshake: Handshake | null, core: RaftView | null): Error | null {
    const { cluster } = this.state;
    if (cluster === null) this.#joiner.recordHandshake(peer, handshake);
    else if (handshake?.cluster)
      this.#setCluster(mergeRecords(cluster, handshake.cluster, this.#directory));
    this.#clearOwnMark(core);
    if (handshake?.mayRejoin !== false || handshake.loss === null) return null;
    return new ConnectionError('otherHistory', handshake.loss);
  }

  recordProgress(core: RaftView | null): void {
    const { cluster } = this.state;
    if (cluster !== null && core !== null) this.#setCluster(withProgress(cluster, core, this.run));
    this.#clearOwnMark(core);
  }

  /**
   * Clears the recorded high-water mark of this node's own log, unless the log is behind the mark, which proves data
   * loss. If the mark were kept, the sole member of a cluster could not start after a repair has truncated its log.
   */
  #clearOwnMark(core: RaftView | null): void {
    const { cluster } = this.state;
    if (
      cluster === null ||
      isBefore(this.#localPosition(core), this.#localBinding?.mark ?? zeroPosition)
    )
      return;
    this.#setCluster(withMark(cluster, this.#node, zeroPosition));
  }

  /** Performs any pending step: bootstraps the cluster; claims, admits or releases a name; or asks to rejoin. */
  advance(view: PeerView, saved: GuardState): void {
    const { handshakes, core } = view;
    if (this.state.cluster === null) {
      this.state = this.#joiner.next(this.state, view);
      this.#setCluster(this.state.cluster);
    }
    this.recordProgress(core);
    this.#learnFormerRoles(handshakes);
    const { cluster, isRejoining, formerRoles } = this.state;
    const { kind } = this.admissionStatus(core);
    this.isNotifyingRemovedMember = false;
    if (kind === 'lost' && this.#mayRejoin) this.state = { ...this.state, isRejoining: true };
    if (kind !== 'admitted' || cluster === null || saved.cluster === null || core === null) return;
    const decided =
      core.role.kind === 'leader'
        ? this.#leaderDecisions(cluster, saved.cluster, core, handshakes)
        : [];
    this.#setCluster(withBindings(cluster, [...newClaims(cluster, core, handshakes), ...decided]));
    if (!isRejoining || core.commitIndex < (this.#takeover?.index ?? 0)) return;
    // The node counts as rejoining until the cluster has left the joint configuration. Until then, a quorum still
    // requires a majority of the old voters, and this node is not one of them.
    const committed = committedMembership(core);
    // If an operator has voided the former role, any role will do.
    const role = formerRoleOf(formerRoles, this.#node) ?? 'learner';
    if (
      !this.#mayRejoin ||
      (hasRole(committed, this.#node, role) && committed.outgoing.length === 0)
    ) {
      this.state = { ...this.state, isRejoining: false };
    }
  }

  #leaderDecisions(
    cluster: ClusterRecord,
    saved: ClusterRecord,
    core: RaftView,
    handshakes: PeerHandshakes,
  ): Binding[] {
    const followers = core.role.kind === 'leader' ? core.role.progress : [];
    const isBeingNotified = ({ node }: Binding): boolean => {
      const handshake = handshakes.get(node);
      const isListening = handshake !== undefined && this.trusts(node, handshake);
      return isListening && followers.some(({ peer }) => peer === node);
    };
    const vacant = releasedBindings(cluster, core);
    this.isNotifyingRemovedMember = vacant.some(isBeingNotified);
    return [
      ...admittedBindings(saved, core, handshakes),
      ...vacant.filter((it) => !isBeingNotified(it)),
    ];
  }

  #learnFormerRoles(handshakes: PeerHandshakes): void {
    const id = this.state.cluster?.id;
    for (const handshake of handshakes.values()) {
      const { formerRoles, cluster } = handshake ?? {};
      const isKnown =
        formerRoles && (formerRoles.roles.length > 0 || formerRoles.changedAt.term > 0);
      if (isKnown && id !== undefined && cluster?.id === id) this.#addFormerRoles(formerRoles);
    }
  }

  #addFormerRoles(added: FormerRoles): void {
    const formerRoles = mergeFormerRoles(this.state.formerRoles ?? noFormerRoles, added);
    this.state = { ...this.state, formerRoles };
  }

  /** Voids the former roles that were noted before an operator's membership change. */
  recordOperatorChange(changedAt: Position): void {
    this.#addFormerRoles({ changedAt, roles: [] });
  }

  /** On the leader, notes the role of each member that has lost its data and asks to rejoin. */
  noteFormerRoles(handshakes: PeerHandshakes, core: RaftView): void {
    const membership = membershipOf(core);
    const isSettled = membership === committedMembership(core) && membership.outgoing.length === 0;
    if (core.role.kind !== 'leader' || !isSettled) return;
    for (const [peer, handshake] of handshakes) {
      if (!handshake?.loss || handshake.rejoinsAs === null || !hasMember(peer)(membership))
        continue;
      const known = this.state.formerRoles ?? noFormerRoles;
      this.#addFormerRoles(withFormerRole(known, peer, membership, localPosition(core)));
    }
  }

  /**
   * Returns the role in which a peer may return, or null. A member's role counts only once a majority has persisted it,
   * so that any later leader can complete the repair.
   */
  returningRole(
    peer: string,
    handshakes: PeerHandshakes,
    core: RaftView,
    saved: GuardState,
  ): RejoinRole | null {
    const role = formerRoleOf(this.state.formerRoles, peer);
    if (!handshakes.get(peer)?.loss) return role;
    const hasSaved = (voter: string): boolean => {
      if (voter === core.id) return formerRoleOf(saved.formerRoles, peer) === role;
      const handshake = handshakes.get(voter);
      if (!handshake?.formerRoles || !this.trusts(voter, handshake)) return false;
      return formerRoleOf(handshake.formerRoles, peer) === role;
    };
    return hasQuorum(membershipOf(core), hasSaved) ? role : null;
  }

  /**
   * Builds this node's handshake. Peers rely on the node's bootstrap vote and name bindings, so these are taken from
   * the persisted state. High-water marks and terms are taken from memory.
   */
  handshake(
    core: RaftView | null,
    saved: GuardState,
  ): Omit<Handshake, 'version' | keyof FileHealth> {
    const admissionStatus = this.admissionStatus(core);
    const durable =
      core !== null && admissionStatus.kind === 'admitted' ? durablePosition(core) : zeroPosition;
    const isClusterCertain = this.state.cluster !== null || this.#joiner.isClusterUnambiguous;
    const newest = (binding: Binding): Binding => {
      const known = bindingOf(this.state.cluster, binding.node);
      if (!isSameClaim(binding, known)) return binding;
      return {
        ...binding,
        mark: known === this.#localBinding ? maxPosition(known.mark, durable) : known.mark,
      };
    };
    return {
      run: this.run,
      directory: this.#directory,
      contents: this.#joiner.contents,
      cluster: saved.cluster && {
        ...saved.cluster,
        bindings: saved.cluster.bindings.map(newest),
        terms: this.state.cluster?.terms ?? [],
      },
      proposal: saved.cluster === null ? this.#joiner.proposal : null,
      pledge: saved.pledge?.proposal ?? null,
      loss: admissionStatus.kind === 'lost' ? admissionStatus.reason : null,
      mayRejoin: this.#mayRejoin,
      rejoinsAs: this.state.isRejoining && isClusterCertain && this.#mayRejoin ? 'learner' : null,
      formerRoles: saved.formerRoles ?? noFormerRoles,
    };
  }
}

/** Classifies a stored log. A freshly restored backup is a snapshot of exactly one entry, without a vote. */
function contentsOf({ hardState, snapshot }: StoredLog<unknown>, lastIndex: number): Contents {
  if (hardState.currentTerm === 0) return 'empty';
  const isBackup = snapshot !== null && lastIndex === 1 && hardState.votedFor === null;
  return isBackup ? 'restored' : 'unidentified';
}
