/** Infers the node's log from its messages, and checks that later messages are consistent with it. */

import type { Message } from '../../../../check/wire/violation.ts';
import * as rules from '../rules/index.ts';
import type { Checker } from './checker.ts';
import {
  type BodyOf,
  type Command,
  type Entry,
  formatLog,
  hasEntry,
  is,
  storeEntries,
} from './messages.ts';
import { formatBody, indexOf } from './store.ts';
import type { ReceivedRequest, TermWatcher } from './term-watcher.ts';

/** The maximum number of entries that a leader may append to its log without sending any of them. */
const maxUnseenEntries = 1000;

/**
 * An entry in the node's inferred log. If the node appended the entry as leader, its term and command are unknown to
 * the grader until the node sends it.
 */
interface InferredEntry {
  readonly term: number | null;
  readonly command?: Command;
}

export class LogWatcher {
  readonly entries: InferredEntry[] = [];
  /** The cluster's committed entries, including those that the node does not yet know to be committed. */
  committed: readonly Entry[] = [];
  /** The highest commit index that the node has learned from a leader. */
  announcedCommitIndex = 0;
  /** An upper bound on the last index of the node's snapshot. */
  maxSnapshotIndex = 0;
  /** How many clients have sent each command, keyed by `show(command)`. */
  readonly commands: Map<string, number> = new Map();
  /** The highest index that each peer has acknowledged to the node as the leader of `term`. */
  #acknowledged = { term: 0, by: new Map<string, number>() };
  readonly #checker: Checker;
  readonly #terms: TermWatcher;

  constructor(checker: Checker, terms: TermWatcher) {
    this.#checker = checker;
    this.#terms = terms;
  }

  /** The longest prefix of the node's log whose terms and commands are known to the grader. */
  get known(): Entry[] {
    const known: Entry[] = [];
    for (const { term, command } of this.entries) {
      if (term === null || command === undefined) break;
      known.push({ term, command });
    }
    return known;
  }

  /** Returns the last index up to which the node's log matches `log`. */
  lastMatchingIndex(log: readonly Entry[]): number {
    const at = log.findIndex(({ term }, at) => this.entries[at]?.term !== term);
    return at < 0 ? log.length : at;
  }

  /** The last index that `count` nodes are known to have, the leader included. */
  lastIndexStoredOn(count: number): number {
    if (this.#acknowledged.term !== this.#terms.maxSent) return 0;
    return [...this.#acknowledged.by.values()].sort((a, b) => b - a)[count - 2] ?? 0;
  }

  /**
   * Returns the index after which a partially accepted AppendEntries must be resent, or null. As in etcd, a follower
   * may store nothing and reply with its commit index if prevLogIndex is below that index.
   */
  resendIndexOf(
    { prevLogIndex, entries }: BodyOf<'AppendEntries'>,
    { success, matchIndex }: BodyOf<'AppendEntriesResult'>,
  ): number | null {
    const index = matchIndex ?? 0;
    const isInside = prevLogIndex < index && index < prevLogIndex + entries.length;
    return success && isInside && index <= this.lastMatchingIndex(this.committed) ? index : null;
  }

  received({ src, body }: Message): void {
    if (body.type === 'compact') this.maxSnapshotIndex = this.lastMatchingIndex(this.committed);
    if (is(body, 'InstallSnapshot') && body.term >= this.#terms.maxSent) {
      this.maxSnapshotIndex = Math.max(this.maxSnapshotIndex, body.lastIncludedIndex);
    }
    if (!is(body, 'AppendEntriesResult') || !body.success) return;
    const { term } = body;
    if (term !== this.#terms.maxSent || !this.#terms.hasLed(term)) return;
    if (this.#acknowledged.term !== term) this.#acknowledged = { term, by: new Map() };
    const { by } = this.#acknowledged;
    by.set(src, Math.max(by.get(src) ?? 0, body.matchIndex ?? 0));
    const index = this.lastIndexStoredOn(this.#checker.majority);
    // An entry of any term is safe once all nodes have it (§5.4.2).
    const safe = hasEntry(this.entries, index, term)
      ? index
      : this.lastIndexStoredOn(this.#checker.size);
    if (safe > this.committed.length) this.committed = this.known.slice(0, safe);
  }

  sent({ dest, body }: Message, receivedRequest: ReceivedRequest | undefined): void {
    const request = receivedRequest?.body;
    if (is(body, 'AppendEntriesResult') && body.success && is(request, 'AppendEntries')) {
      const { prevLogIndex, prevLogTerm } = request;
      const end = this.resendIndexOf(request, body) ?? Number.POSITIVE_INFINITY;
      const taken = { ...request, entries: request.entries.slice(0, end - prevLogIndex) };
      if (hasEntry(this.entries, prevLogIndex, prevLogTerm)) storeEntries(this.entries, taken);
      const checked = prevLogIndex + taken.entries.length;
      this.announcedCommitIndex = Math.max(
        this.announcedCommitIndex,
        Math.min(request.leaderCommit, checked),
      );
    }
    if (is(body, 'RequestVoteResult') && body.voteGranted && is(request, 'RequestVote')) {
      this.#checkVote(request);
    }
    if (is(request, 'InstallSnapshot') && request.term === body['term'])
      this.#recordInstall(request);
    if (is(body, 'RequestVote')) this.#checkRequestVote(body, dest);
    if (is(body, 'AppendEntries')) this.#checkAppendEntries(body, dest);
    if (is(body, 'InstallSnapshot')) this.#checkSnapshot(body, dest);
  }

  #recordInstall({ lastIncludedIndex, lastIncludedTerm, done }: BodyOf<'InstallSnapshot'>): void {
    if (!done || hasEntry(this.entries, lastIncludedIndex, lastIncludedTerm)) return;
    this.entries.splice(0, this.entries.length, ...this.committed.slice(0, lastIncludedIndex));
  }

  #checkSnapshot(
    { lastIncludedIndex, lastIncludedTerm }: BodyOf<'InstallSnapshot'>,
    peer: string,
  ): void {
    const checker = this.#checker;
    const actual = `the snapshot ends at index ${lastIncludedIndex} with term ${lastIncludedTerm}`;
    if (!hasEntry(this.committed, lastIncludedIndex, lastIncludedTerm)) {
      const expected = `the index and term of an entry of the committed log ${formatLog(this.committed)}`;
      checker.fail(rules.takeSnapshot, expected, actual, peer);
    }
    if (this.maxSnapshotIndex === 0) {
      const expected =
        'log entries instead of a snapshot, because no `compact` has told the node to take a snapshot';
      checker.fail(rules.takeSnapshot, expected, actual, peer);
    }
  }

  #checkVote({ candidateId, lastLogIndex, lastLogTerm }: BodyOf<'RequestVote'>): void {
    const lastTerm = this.entries.at(-1)?.term ?? 0;
    if ((lastLogTerm - lastTerm || lastLogIndex - this.entries.length) >= 0) return;
    const reason =
      lastLogTerm < lastTerm ? 'in an earlier term' : 'in the same term, and is shorter';
    this.#checker.failIfEnforced(
      rules.electionRestriction,
      `a refusal, because the log of ${candidateId} ends ${reason}`,
      `${this.#checker.id} granted its vote`,
    );
  }

  #checkRequestVote({ lastLogIndex, lastLogTerm }: BodyOf<'RequestVote'>, peer: string): void {
    if (lastLogIndex >= this.entries.length && this.#tryInferEntry(lastLogIndex, lastLogTerm))
      return;
    this.#checker.failIfEnforced(
      rules.advertiseLastEntry,
      `lastLogIndex ${this.entries.length} and lastLogTerm ${this.entries.at(-1)?.term ?? 0}, for the log ${formatLog(this.entries)}`,
      `${this.#checker.id} sent lastLogIndex ${lastLogIndex} and lastLogTerm ${lastLogTerm}`,
      peer,
    );
  }

  /** Returns whether the node could have an entry with this index and term. If so, records that entry. */
  #tryInferEntry(index: number, term: number): boolean {
    const { entries } = this;
    if (index === 0) return term === 0;
    const slot = entries[index - 1];
    if (slot !== undefined && slot.term !== null) return slot.term === term;
    const isOwn = this.#terms.hasLed(term) && term >= (entries[index - 2]?.term ?? 0);
    if (!isOwn || index > entries.length + maxUnseenEntries) return false;
    while (entries.length < index) entries.push({ term: null });
    entries[index - 1] = { term };
    return true;
  }

  #checkAppendEntries(request: BodyOf<'AppendEntries'>, peer: string): void {
    const { prevLogIndex, prevLogTerm, leaderCommit } = request;
    if (!this.#tryInferEntry(prevLogIndex, prevLogTerm)) {
      const { term, by } = this.#acknowledged;
      const hasAcknowledged = term === request.term && Number(by.get(peer)) > 0;
      this.#checker.failIfEnforced(
        hasAcknowledged && prevLogIndex > this.entries.length
          ? rules.moveBehindRequest
          : rules.describeOwnLog,
        `the index and term of an entry of the log ${formatLog(this.entries)}, or 0 and 0`,
        `${this.#checker.id} sent prevLogIndex ${prevLogIndex} and prevLogTerm ${prevLogTerm}`,
        peer,
      );
      return;
    }
    for (const [offset, entry] of request.entries.entries()) {
      this.#checkEntry(
        prevLogIndex + 1 + offset,
        { ...entry, command: entry.command ?? null },
        peer,
      );
    }
    if (leaderCommit > this.lastMatchingIndex(this.committed)) this.#failEarlyCommit(leaderCommit);
  }

  #checkEntry(index: number, entry: Entry, peer: string): void {
    const checker = this.#checker;
    const { term, command } = entry;
    const actual = `${checker.id} sent ${formatBody(command)} of term ${term} as entry ${index}`;
    const slot = this.entries[index - 1];
    const mayRepeat =
      command === null ||
      command.type === 'read' ||
      Number(this.commands.get(formatBody(command))) > 1;
    const other = mayRepeat ? 0 : indexOf(command, this.entries);
    if (other !== 0 && other !== index) {
      checker.failIfEnforced(
        rules.describeOwnLog,
        `${formatBody(command)} once, as entry ${other}. The first of \`entries\` has the index prevLogIndex + 1`,
        actual,
        peer,
      );
    } else if (slot?.command !== undefined) {
      if (slot.term === term && formatBody(slot.command) === formatBody(command)) return;
      const expected = `entry ${index} to be unchanged: ${formatBody(slot.command)} of term ${slot.term}`;
      checker.failIfEnforced(rules.leaderAppendOnly, expected, actual, peer);
    } else if (
      this.#tryInferEntry(index, term) &&
      (command === null || this.commands.has(formatBody(command)))
    ) {
      this.entries[index - 1] = entry;
    } else {
      const expected = `a client's command or a no-op, of term ${this.#terms.maxSent}, as entry ${index}`;
      checker.failIfEnforced(rules.replicateCommands, expected, actual, peer);
    }
  }

  #failEarlyCommit(index: number): void {
    const checker = this.#checker;
    const expected = `a leaderCommit of at most ${this.lastMatchingIndex(this.committed)}`;
    const actual = `${checker.id} sent leaderCommit ${index}`;
    const { maxSent } = this.#terms;
    if (
      this.#acknowledged.term !== maxSent &&
      (this.entries[index - 1]?.term ?? maxSent) < maxSent
    ) {
      const reason = `no leader has told ${checker.id} that its entry ${index} is committed`;
      checker.failIfEnforced(rules.followerCommit, `${expected}, because ${reason}`, actual);
    } else if (this.lastIndexStoredOn(checker.majority) >= index) {
      const reason = `no entry of term ${maxSent} is on a majority`;
      checker.failIfEnforced(rules.commitOwnTerm, `${expected}, because ${reason}`, actual);
    } else {
      const reason = `fewer than ${checker.majority} of the ${checker.size} nodes are known to have entry ${index}`;
      checker.failIfEnforced(rules.commitByMajority, `${expected}, because ${reason}`, actual);
    }
  }
}
