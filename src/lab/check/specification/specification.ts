/**
 * The published Raft algorithm as an executable specification that checks a running cluster.
 *
 * A *next-state relation* says which states may follow which. It does not say what happens, only
 * what may: an action may come at any time, or never. Ongaro's TLA+ specification of Raft is such
 * a relation, a disjunction of a dozen short actions (Restart, Timeout, BecomeLeader,
 * ClientRequest, and so on). An implementation is correct if every transition that it ever makes is
 * one of these. So each step is checked on its own: from an allowed state, does some action lead
 * to the new state? If not, the step was wrong, whatever comes later. This cross-checks
 * `ClusterInvariants`, which judges the states of the whole cluster.
 *
 * The specification keeps its own state of each node (node.ts), updates it by the rule that
 * applies, and compares the result with the node's memory:
 *
 * - elections.ts: term, vote and role
 * - logs.ts: the log, and which memberships may follow each other
 * - commitment.ts: the commit index, and the applied entries
 * - snapshots.ts: the content of snapshots
 * - proposals.ts: responses to proposals
 * - reads.ts: when a read may be answered
 * - writes.ts: what is written to disk, and what a node finds there when it restarts
 * - outgoing-messages.ts: the messages that a node sends
 * - history.ts: facts about the whole cluster that must never change
 * - sent-messages.ts: all messages that were ever sent
 *
 * It is simple on purpose. It was written from the paper and the dissertation, not from the core,
 * and shares no code with it. Where the project differs from the paper, a comment says
 * "divergence", and why it is safe. The specification is strict where safety depends on it.
 * Everything else is left open: when something happens, what is sent and how often, and whether a
 * message is ignored.
 */

import {
  checkApply,
  checkCommit,
  checkMatch,
  checkRestore,
  recordLeaderCommit,
  recordMatchIndex,
} from './commitment.ts';
import { Disk } from './disk.ts';
import { checkTermAndRole, recordVotes } from './elections.ts';
import { History } from './history.ts';
import { Log } from './log.ts';
import { assertSameLog, checkLog, isRemoved } from './logs.ts';
import type { MessageView } from './message-view.ts';
import {
  beginWindow,
  type ClusterState,
  createNode,
  membershipOf,
  type Node,
  ReadIndexRequests,
} from './node.ts';
import { checkMessage, recordSent } from './outgoing-messages.ts';
import { checkCompletedProposals, checkRejection } from './proposals.ts';
import { isSameMembership } from './quorums.ts';
import { checkReadReady, confirmReads, recordRead, recordReadMessage } from './reads.ts';
import { SentMessages } from './sent-messages.ts';
import {
  checkCompaction,
  checkTakeSnapshot,
  recordSnapshotFailed,
  recordSnapshotTaken,
} from './snapshots.ts';
import type { EffectView, InputView } from './step-view.ts';
import type { MembershipAtView, NodeView } from './view.ts';
import { assertRule, SpecificationViolation } from './violation.ts';
import { checkRestart, checkWrite, recordDurable } from './writes.ts';

export type { EffectView, InputView, NodeView };
export { SpecificationViolation };

export interface SpecificationOptions {
  /** All nodes that may ever take part. */
  readonly nodes: readonly string[];
  /** The initial membership. */
  readonly voters: readonly string[];
  readonly learners?: readonly string[];
  /** Whether all nodes' clocks run at the same rate. Lease reads are checked for linearizability only if they do. */
  readonly doClocksAgree?: boolean;
  /** The shortest election timeout in ticks, for the check of lease reads. */
  readonly leaseTicks?: number;
}

/**
 * Checks all nodes of a cluster. Every method throws a SpecificationViolation when the transition is not allowed.
 * Memory use is about 100 bytes for each log entry ever created, plus a smaller amount for each of the last million
 * messages.
 */
export class Specification {
  readonly #cluster: ClusterState;
  readonly #initialMembership: MembershipAtView;
  readonly #names: ReadonlySet<string>;
  readonly #nodes = new Map<string, Node>();

  constructor(options: SpecificationOptions) {
    const { nodes, voters, learners = [], doClocksAgree = false } = options;
    const { leaseTicks = Number.MAX_SAFE_INTEGER } = options;
    this.#names = new Set(nodes);
    this.#initialMembership = { index: 0, membership: { voters, outgoing: [], learners } };
    const history = new History(this.#initialMembership);
    const readIndexRequests = new ReadIndexRequests<number>();
    this.#cluster = {
      history,
      network: new SentMessages(),
      readIndexRequests,
      doClocksAgree,
      leaseTicks,
    };
  }

  /** Checks that a restarted node's state matches its disk. On a node's first start, any initial state is accepted. */
  started(name: string, view: NodeView): void {
    assertRule(this.#names.has(name), name, 'only nodes of the cluster take part');
    const known = this.#nodes.get(name);
    const disk =
      known === undefined
        ? this.#adoptInitialState(name, view)
        : checkRestart(this.#cluster, known, view);
    const node = createNode(name, disk, Log.of(view.log), this.#membershipsOf(name, disk, view));
    this.#nodes.set(name, node);
    const covered = disk.snapshot?.index ?? 0;
    const isFresh = view.commitIndex <= covered && view.appliedIndex <= covered;
    assertRule(
      isFresh,
      name,
      'at startup, the commit and applied indexes do not exceed the snapshot index',
      view.commitIndex,
      covered,
    );
    // A sole voter campaigns immediately, so it may already be a candidate when it is first observed.
    checkTermAndRole(this.#cluster, node, { kind: 'tick' }, view);
    assertSameLog(node, view);
  }

  /** Accepts the state of a node that is seen for the first time. */
  #adoptInitialState(name: string, view: NodeView): Disk {
    const { history } = this.#cluster;
    const { latest } = view.snapshots;
    if (latest !== null) history.adoptCommitted(latest.index, latest.term, latest.membership);
    const log = Log.of(view.log);
    history.adopt(name, log);
    return view.role.kind === 'candidate'
      ? new Disk(view.currentTerm - 1, null, latest, log)
      : new Disk(view.currentTerm, view.votedFor, latest, log);
  }

  /**
   * Returns a starting node's memberships: the one from its snapshot (or the initial one), followed by those in its
   * log.
   */
  #membershipsOf(name: string, disk: Disk, view: NodeView): MembershipAtView[] {
    const first = disk.snapshot?.membership ?? this.#initialMembershipOf(name, view);
    const inLog = view.log.entries.filter((entry) => entry.kind === 'membership');
    return [first, ...inLog.filter(({ index }) => index > first.index)];
  }

  /**
   * Returns the initial membership for a node without a snapshot. The original voters must all start with the same
   * membership, but a node that joins later may start with a different one.
   */
  #initialMembershipOf(name: string, { memberships: [first] }: NodeView): MembershipAtView {
    const { membership } = this.#initialMembership;
    const isInitial = first !== undefined && isSameMembership(first.membership, membership);
    if (isInitial || first?.index !== 0) return this.#initialMembership;
    const isNew = !membership.voters.includes(name);
    assertRule(isNew, name, 'the initial voters start with the initial membership');
    return first;
  }

  /** Checks the transition caused by an input. `view` is the node's state afterwards. */
  stepped(name: string, input: InputView, view: NodeView): void {
    const node = this.#runningNode(name);
    const message = input.kind === 'receive' ? input.message : null;
    if (message !== null) this.#cluster.network.receive(name, message);
    if (node.hasFailedStore) return;
    if (message !== null) this.#recordMessage(node, message);
    else this.#recordInput(node, input);
    const membership = membershipOf(node);
    checkTermAndRole(this.#cluster, node, input, view);
    if (message !== null) {
      recordRound(node, message);
      recordLeaderCommit(node, message);
      checkMatch(node, message, view);
    } else if (input.kind === 'read') recordRead(this.#cluster, node, input);
    checkLog(this.#cluster, node, input, view);
    checkCommit(this.#cluster, node, membership, input, view);
    const rule = 'the applied index covers only entries from apply or restore effects';
    assertRule(view.appliedIndex <= node.applied, name, rule, view.appliedIndex, node.applied);
  }

  #recordMessage(node: Node, message: MessageView): void {
    recordVotes(node, message);
    recordMatchIndex(node, message);
    recordReadMessage(this.#cluster, node, message);
    if (message.kind === 'snapshotRequest') node.window.snapshotRequests.push(message);
  }

  #recordInput(node: Node, input: InputView): void {
    switch (input.kind) {
      case 'tick':
        node.ticks++;
        return;
      case 'persisted':
        return recordDurable(this.#cluster, node, input.token);
      case 'storageFailed':
        node.hasFailedStore = true;
        return;
      case 'snapshotTaken':
        return recordSnapshotTaken(node, input.index);
      case 'snapshotFailed':
        return recordSnapshotFailed(node, input.index);
      case 'snapshotRead':
        node.window.chunks.push(input.chunk.data);
        return;
      default:
        return;
    }
  }

  /**
   * Checks the effects drained from a node, including messages to send immediately, and `persist` effects with the
   * messages that must wait for the write.
   */
  drained(name: string, effects: readonly EffectView[], view: NodeView): void {
    const node = this.#runningNode(name);
    const role = view.role.kind;
    const hasChanged =
      view.currentTerm !== node.term ||
      view.votedFor !== node.votedFor ||
      view.commitIndex !== node.commit ||
      (role !== node.role && role !== 'follower');
    assertRule(
      !hasChanged,
      name,
      'draining effects changes no state, except that a node may step down',
    );
    checkTermAndRole(this.#cluster, node, { kind: 'tick' }, view);
    assertSameLog(node, view);
    confirmReads(node);
    for (const effect of effects) this.#checkEffect(node, effect);
    // A leader must step down once the entry that removes it is committed. (Dissertation 4.2.2)
    const mayLead = node.role !== 'leader' || !isRemoved(node);
    assertRule(mayLead, name, 'a leader steps down when its removal is committed');
    beginWindow(node);
  }

  #checkEffect(node: Node, effect: EffectView): void {
    const cluster = this.#cluster;
    const { kind } = effect;
    if (node.hasFailedStore) {
      const isSilent = kind === 'halt' || kind === 'refuse';
      return assertRule(isSilent, node.id, 'nothing is done after the store has failed', kind);
    }
    switch (effect.kind) {
      case 'send':
        checkMessage(cluster, node, effect.message, node.disk);
        recordSent(cluster, effect.message);
        return cluster.network.send(effect.message);
      case 'persist':
        checkWrite(cluster, node, effect);
        for (const message of effect.messages) {
          checkMessage(cluster, node, message, node.written);
          cluster.network.send(message);
        }
        return;
      case 'apply':
        checkApply(cluster, node, effect.entries);
        return checkCompletedProposals(node, effect.entries, effect.requestIds);
      case 'restore':
        return checkRestore(node, effect.snapshot);
      case 'takeSnapshot':
        return checkTakeSnapshot(cluster, node, effect.snapshot);
      case 'compact':
        return checkCompaction(node, effect.index);
      case 'readReady':
        return checkReadReady(cluster, node, effect.requestId, effect.index);
      case 'refuse':
        return checkRejection(cluster, node, effect.requestId, effect.refusal);
      default:
        return;
    }
  }

  /** The node has crashed, and has lost its memory and all writes that were not durable. */
  crashed(name: string): void {
    this.#runningNode(name).isUp = false;
  }

  #runningNode(name: string): Node {
    const node = this.#nodes.get(name);
    assertRule(node?.isUp === true, name, 'only a running node takes steps');
    return node;
  }
}

/** Records the latest heartbeat round number received from the current leader. */
function recordRound(node: Node, message: MessageView): void {
  if (message.term !== node.term) return;
  switch (message.kind) {
    case 'appendRequest':
    case 'heartbeatRequest':
    case 'snapshotRequest':
      node.lastReceivedRound = Math.max(node.lastReceivedRound, message.round);
  }
}
