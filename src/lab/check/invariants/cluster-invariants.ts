/**
 * Checks the invariants of the whole cluster, with access to the memory and the disk of every
 * node.
 *
 * The invariants are those in Figure 3 of the Raft paper, plus some specific to this implementation. To keep the cost
 * low, each check examines only what changed on the node that just processed an input. The checks share no code with
 * the Raft core, and rely on disk contents and sent messages instead of the core's in-memory state wherever possible.
 */

import type { StoreWrite } from '../../../persistence/log-store.ts';
import type { Effect, Input, RaftView, SnapshotMeta } from '../../../raft/index.ts';
import type { PeerMessage } from '../../../replica/transport.ts';
import { CommittedLog } from './committed-log.ts';
import type { DurableLog } from './durable-log.ts';
import { durableIndexOf } from './durable-quorum.ts';
import { type LogEntry, NodeTracker } from './node-tracker.ts';
import { isSameValue } from './same-value.ts';
import { checkAgainstDisk } from './sent-message.ts';

export type OnViolation = (rule: string, node: string, detail: string) => void;

type AnyMessage = PeerMessage<unknown, unknown>;

export class ClusterInvariants {
  readonly #onViolation: OnViolation;
  readonly #nodes = new Map<string, NodeTracker>();
  readonly #committed: CommittedLog;
  /** The leader of each term. */
  readonly #leaders = new Map<number, string>();
  #newestLeader: NodeTracker | null = null;
  #newestTerm = 0;
  /** For each node, the candidate that it voted for in each term. */
  readonly #votes = new Map<string, Map<number, string>>();
  /** The highest commit index of any node so far. */
  #knownCommit = 0;

  constructor(nodes: readonly string[], onViolation: OnViolation) {
    this.#onViolation = onViolation;
    for (const name of nodes) {
      this.#nodes.set(name, new NodeTracker(name));
      this.#votes.set(name, new Map());
    }
    this.#committed = new CommittedLog((rule, detail) => onViolation(rule, '', detail));
  }

  get leadersSeen(): number {
    return this.#leaders.size;
  }

  /** All entries that were ever committed, in order. */
  get committed(): readonly LogEntry[] {
    return this.#committed.entries;
  }

  /** Called when a node has loaded its state from disk. */
  loaded(name: string, view: RaftView): void {
    const node = this.#node(name);
    const { disk } = node;
    node.reset(view);
    this.#expect(
      view.currentTerm === disk.currentTerm && view.votedFor === disk.votedFor,
      'a node remembers its term and vote',
      node,
      () =>
        `the node has term/vote ${view.currentTerm}/${view.votedFor}, but had saved ${disk.currentTerm}/${disk.votedFor}`,
    );
    this.#checkLog(node, view);
    const last = node.entryAt(node.lastIndex);
    this.#expect(
      node.lastIndex === Math.max(disk.lastIndex, node.baseIndex) &&
        (last === undefined || disk.holds(last.index, last.term)),
      'a node remembers its log',
      node,
      () => `the log ends at index ${node.lastIndex} in memory, but at ${disk.lastIndex} on disk`,
    );
    this.#expectCommitted(node, 0, view.commitIndex);
  }

  crashed(name: string): void {
    this.#node(name).view = null;
  }

  /** Called when a write has become durable. */
  durable(name: string, write: StoreWrite<unknown>): void {
    const { disk } = this.#node(name);
    disk.applyWrite(write);
    const hasNewEntries =
      write.entries.length > 0 && disk.lastIndex > this.#committed.entries.length;
    if (hasNewEntries) this.#commitDurableEntries();
  }

  stepped(name: string, input: Input<unknown>, view: RaftView): void {
    const node = this.#node(name);
    if (input.kind === 'read') node.reads.set(input.requestId, this.#knownCommit);
    const lastBefore = node.lastIndex;
    this.#checkLog(node, view);
    if (input.kind === 'propose') {
      const entry = node.lastCommandAfter(lastBefore);
      if (entry !== undefined) node.proposals.set(input.requestId, entry);
    }
    this.#checkRole(node, view);
    this.#checkCommit(node, view);
  }

  drained(name: string, effects: readonly Effect<unknown>[], view: RaftView): void {
    const node = this.#node(name);
    this.#checkLog(node, view);
    this.#checkRole(node, view);
    this.#checkCommit(node, view);
    for (const effect of effects) this.#checkEffect(node, effect);
  }

  #checkEffect(node: NodeTracker, effect: Effect<unknown>): void {
    switch (effect.kind) {
      case 'apply':
        for (const { index } of effect.entries) {
          const isNext = index === node.appliedIndex + 1 && index <= node.commitIndex;
          this.#expect(
            isNext,
            'entries are applied in order, when committed',
            node,
            () =>
              `the node applies index ${index} after ${node.appliedIndex}, with commit index ${node.commitIndex}`,
          );
          node.appliedIndex = index;
        }
        break;
      case 'restore':
        this.#expectSnapshot(node, effect.snapshot);
        this.#expect(
          effect.snapshot.index >= node.appliedIndex,
          'restoring a snapshot never lowers the applied index',
          node,
        );
        node.appliedIndex = effect.snapshot.index;
        break;
      case 'takeSnapshot':
        this.#expectSnapshot(node, effect.snapshot);
        this.#expect(
          effect.snapshot.index <= node.appliedIndex,
          'a snapshot covers only applied entries',
          node,
        );
        break;
      case 'readReady': {
        const minIndex = node.reads.get(effect.requestId) ?? 0;
        node.reads.delete(effect.requestId);
        this.#expect(
          effect.index >= minIndex,
          'a read sees what was committed before it',
          node,
          () => `the read index is ${effect.index}, but index ${minIndex} was already committed`,
        );
        this.#expect(
          node.appliedIndex >= effect.index,
          'a read waits until its index is applied',
          node,
        );
        break;
      }
      case 'refuse': {
        const entry = node.proposals.get(effect.requestId);
        node.reads.delete(effect.requestId);
        if (entry !== undefined && effect.refusal.definite) this.#committed.refuse(entry);
        break;
      }
      case 'drop':
        this.#expect(
          effect.reason !== 'impossible',
          'no message is dropped as impossible',
          node,
          () => `${effect.message} from ${effect.from}`,
        );
        break;
      default:
        break;
    }
  }

  /** Called when a node sends a message. */
  sent(message: AnyMessage): void {
    const node = this.#node(message.from);
    if (message.kind === 'voteResponse' && message.granted)
      this.#recordVote(node, message.term, message.to);
    const { currentTerm, votedFor, lastIndex } = node.disk;
    // By log matching, it is enough to compare the last entry.
    const differenceUpTo = (index: number, term: number): number | null => {
      const entry = term === node.term ? node.entryAt(index) : undefined;
      return entry === undefined || node.disk.holds(index, entry.term) ? null : index;
    };
    const broken = checkAgainstDisk(message, { currentTerm, votedFor, lastIndex, differenceUpTo });
    if (broken !== null) this.#onViolation(broken.rule, node.name, broken.detail);
  }

  #recordVote(node: NodeTracker, term: number, candidate: string): void {
    const votes = this.#votes.get(node.name);
    const earlier = votes?.get(term);
    this.#expect(
      earlier === undefined || earlier === candidate,
      'at most one vote per term',
      node,
      () => `in term ${term} the node votes for ${candidate}, but has already voted for ${earlier}`,
    );
    votes?.set(term, candidate);
  }

  #checkLog(node: NodeTracker, view: RaftView): void {
    const baseBefore = node.baseIndex;
    const { removed, added } = node.diffLog(view);
    if (removed !== null) {
      this.#expect(
        !this.#committed.has(removed),
        'a committed entry is never deleted',
        node,
        () => `${removed.index}@${removed.term}`,
      );
      const isLeader = node.wasLeader && view.currentTerm === node.term;
      this.#expect(!isLeader, 'a leader never deletes from its log', node);
    }
    for (const entry of added) this.#committed.register(entry, this.#termBefore(node, view, entry));
    const mayHaveNewMembership =
      node.baseIndex !== baseBefore ||
      (removed !== null && removed.index <= node.membership.index) ||
      added.some(({ kind }) => kind === 'membership') ||
      node.membership.membership === null;
    if (mayHaveNewMembership) this.#checkMembership(node, view);
  }

  #termBefore(node: NodeTracker, view: RaftView, { index }: LogEntry): number {
    if (index === node.baseIndex + 1) return view.log.baseTerm;
    return node.entryAt(index - 1)?.term ?? 0;
  }

  /** Checks that the active membership is the last one in the log, or else the snapshot's, or else the initial one. */
  #checkMembership(node: NodeTracker, view: RaftView): void {
    const actual = view.memberships.at(-1);
    if (actual === undefined) return;
    const entry = node.findMembership() ?? this.#committed.membershipAt(node.baseIndex);
    node.membership = actual;
    const isCorrect =
      entry === null
        ? actual.index === 0
        : actual.index === entry.index && isSameValue(actual.membership, entry.membership);
    this.#expect(
      isCorrect,
      'the last membership in the log is in effect',
      node,
      () =>
        `the active membership has index ${actual.index}, but the last one in the log has index ${entry?.index ?? 0}`,
    );
  }

  #checkRole(node: NodeTracker, view: RaftView): void {
    const term = view.currentTerm;
    this.#expect(term >= node.term, 'terms never decrease', node);
    const isLeader = view.role.kind === 'leader';
    if (isLeader && (!node.wasLeader || term !== node.term)) this.#recordLeader(node, term);
    node.term = term;
    node.wasLeader = isLeader;
  }

  #recordLeader(node: NodeTracker, term: number): void {
    const other = this.#leaders.get(term);
    this.#expect(
      other === undefined || other === node.name,
      'at most one leader per term',
      node,
      () => `term ${term} already has the leader ${other}`,
    );
    this.#leaders.set(term, node.name);
    this.#recordVote(node, term, node.name);
    if (term > this.#newestTerm) {
      this.#newestTerm = term;
      this.#newestLeader = node;
    }
    this.#expectComplete(node, term);
  }

  #expectComplete(leader: NodeTracker, term: number): void {
    const last = this.#committed.lastCommittedBefore(term);
    this.#expect(
      last === undefined || leader.has(last.index, last.term),
      'a leader has every committed entry',
      leader,
      () => `the leader lacks committed entry ${last?.index}@${last?.term}`,
    );
  }

  #checkCommit(node: NodeTracker, view: RaftView): void {
    const { commitIndex } = view;
    if (commitIndex === node.commitIndex) return;
    this.#expect(commitIndex > node.commitIndex, 'the commit index never decreases', node);
    const { entries } = this.#committed;
    if (commitIndex > entries.length) this.#commitDurableEntries();
    // A leader that has not yet learned of its successor may still commit entries from its own term.
    if (commitIndex > entries.length) this.#commitDurableEntries(node, commitIndex);
    this.#expectCommitted(node, node.commitIndex, commitIndex);
    node.commitIndex = commitIndex;
    this.#knownCommit = Math.max(this.#knownCommit, commitIndex);
  }

  #expectCommitted(node: NodeTracker, after: number, upTo: number): void {
    const { entries } = this.#committed;
    this.#expect(
      upTo <= entries.length,
      'committed entries are durable on a quorum',
      node,
      () => `the commit index is ${upTo}, but the quorum's disks justify only ${entries.length}`,
    );
    for (let index = after + 1; index <= Math.min(upTo, entries.length); index++) {
      const term = entries[index - 1]?.term ?? 0;
      this.#expect(
        node.has(index, term),
        'a committed entry is the same everywhere',
        node,
        () =>
          `entry ${index} has term ${node.entryAt(index)?.term}, but the committed entry has term ${term}`,
      );
    }
  }

  #expectSnapshot(node: NodeTracker, { index, term, membership }: SnapshotMeta): void {
    const last = this.#committed.entries[index - 1];
    this.#expect(
      last?.term === term,
      'a snapshot ends with a committed entry',
      node,
      () => `the snapshot ends at ${index}@${term}, but the committed entry has term ${last?.term}`,
    );
    const expected = this.#committed.membershipAt(index);
    this.#expect(
      expected === null ? membership.index === 0 : membership.index === expected.index,
      'a snapshot carries the membership in effect at its end',
      node,
      () =>
        `the snapshot has the membership of index ${membership.index}, expected index ${expected?.index ?? 0}`,
    );
  }

  /** Marks the leader's log as committed up to the last current-term entry that a quorum has on disk. (Paper 5.4.2) */
  #commitDurableEntries(leader = this.#newestLeader, upTo = Number.POSITIVE_INFINITY): void {
    const { view } = leader ?? {};
    if (leader === null || view?.role.kind !== 'leader') return;
    const membership = view.memberships.at(-1)?.membership;
    if (membership === undefined) return;
    const diskOf = (name: string): DurableLog | undefined => this.#nodes.get(name)?.disk;
    const durable = Math.min(upTo, durableIndexOf(leader, membership, diskOf));
    if (durable <= this.#committed.entries.length) return;
    const { currentTerm } = view;
    if (leader.entryAt(durable)?.term !== currentTerm) return;
    this.#committed.extend(leader, durable, currentTerm);
    const newest = this.#newestLeader;
    if (newest?.view?.role.kind === 'leader') this.#expectComplete(newest, this.#newestTerm);
  }

  #node(name: string): NodeTracker {
    const node = this.#nodes.get(name);
    if (node === undefined) throw new Error(`unknown node ${name}`);
    return node;
  }

  #expect(holds: boolean, rule: string, node: NodeTracker, detail?: () => string): void {
    if (!holds) this.#onViolation(rule, node.name, detail?.() ?? '');
  }
}
