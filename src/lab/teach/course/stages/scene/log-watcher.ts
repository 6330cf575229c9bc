/** Infers the node's log from its messages, and checks that later messages are consistent with it. */

import type { Message } from '../../../../check/wire/mistake.ts';
import * as rules from '../rules/index.ts';
import type { Judge } from './judge.ts';
import {
  type BodyOf,
  type Command,
  type Entry,
  hasEntry,
  is,
  showLog,
  storeEntries,
} from './messages.ts';
import { indexOf, show } from './store.ts';
import type { Asked, TermWatcher } from './term-watcher.ts';

/** The maximum number of entries that a leader may append to its log without sending any of them. */
const maxUnseenEntries = 1000;

/**
 * An entry in the node's inferred log. If the node appended the entry as leader, its term and command are unknown to
 * the grader until the node sends it.
 */
interface Slot {
  readonly term: number | null;
  readonly command?: Command;
}

export class LogWatcher {
  readonly entries: Slot[] = [];
  /** The cluster's committed entries, including those that the node does not yet know to be committed. */
  committed: readonly Entry[] = [];
  /** The highest commit index that the node has learned from a leader. */
  told = 0;
  /** An upper bound on the last index of the node's snapshot. */
  compacted = 0;
  /** How many clients have sent each command, keyed by `show(command)`. */
  readonly commands: Map<string, number> = new Map();
  /** The highest index that each peer has acknowledged to the node as the leader of `term`. */
  #acknowledged = { term: 0, by: new Map<string, number>() };
  readonly #judge: Judge;
  readonly #terms: TermWatcher;

  constructor(judge: Judge, terms: TermWatcher) {
    this.#judge = judge;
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
  agreesUpTo(log: readonly Entry[]): number {
    const at = log.findIndex(({ term }, at) => this.entries[at]?.term !== term);
    return at < 0 ? log.length : at;
  }

  /** The last index that `count` nodes are known to have, the leader included. */
  storedOn(count: number): number {
    if (this.#acknowledged.term !== this.#terms.shown) return 0;
    return [...this.#acknowledged.by.values()].sort((a, b) => b - a)[count - 2] ?? 0;
  }

  /**
   * Returns the index after which a partially accepted AppendEntries must be resent, or null. As in etcd, a follower
   * may store nothing and reply with its commit index if prevLogIndex is below that index.
   */
  restAfter(
    { prevLogIndex, entries }: BodyOf<'AppendEntries'>,
    { success, matchIndex }: BodyOf<'AppendEntriesResult'>,
  ): number | null {
    const index = matchIndex ?? 0;
    const isInside = prevLogIndex < index && index < prevLogIndex + entries.length;
    return success && isInside && index <= this.agreesUpTo(this.committed) ? index : null;
  }

  received({ src, body }: Message): void {
    if (body.type === 'compact') this.compacted = this.agreesUpTo(this.committed);
    if (is(body, 'InstallSnapshot') && body.term >= this.#terms.shown) {
      this.compacted = Math.max(this.compacted, body.lastIncludedIndex);
    }
    if (!is(body, 'AppendEntriesResult') || !body.success) return;
    const { term } = body;
    if (term !== this.#terms.shown || !this.#terms.hasLed(term)) return;
    if (this.#acknowledged.term !== term) this.#acknowledged = { term, by: new Map() };
    const { by } = this.#acknowledged;
    by.set(src, Math.max(by.get(src) ?? 0, body.matchIndex ?? 0));
    const index = this.storedOn(this.#judge.majority);
    // An entry of any term is safe once all nodes have it (§5.4.2).
    const safe = hasEntry(this.entries, index, term) ? index : this.storedOn(this.#judge.size);
    if (safe > this.committed.length) this.committed = this.known.slice(0, safe);
  }

  sent({ dest, body }: Message, asked: Asked | undefined): void {
    const request = asked?.body;
    if (is(body, 'AppendEntriesResult') && body.success && is(request, 'AppendEntries')) {
      const { prevLogIndex, prevLogTerm } = request;
      const end = this.restAfter(request, body) ?? Number.POSITIVE_INFINITY;
      const taken = { ...request, entries: request.entries.slice(0, end - prevLogIndex) };
      if (hasEntry(this.entries, prevLogIndex, prevLogTerm)) storeEntries(this.entries, taken);
      const checked = prevLogIndex + taken.entries.length;
      this.told = Math.max(this.told, Math.min(request.leaderCommit, checked));
    }
    if (is(body, 'RequestVoteResult') && body.voteGranted && is(request, 'RequestVote')) {
      this.#voted(request);
    }
    if (is(request, 'InstallSnapshot') && request.term === body['term']) this.#installed(request);
    if (is(body, 'RequestVote')) this.#campaigned(body, dest);
    if (is(body, 'AppendEntries')) this.#led(body, dest);
    if (is(body, 'InstallSnapshot')) this.#offered(body, dest);
  }

  #installed({ lastIncludedIndex, lastIncludedTerm, done }: BodyOf<'InstallSnapshot'>): void {
    if (!done || hasEntry(this.entries, lastIncludedIndex, lastIncludedTerm)) return;
    this.entries.splice(0, this.entries.length, ...this.committed.slice(0, lastIncludedIndex));
  }

  #offered({ lastIncludedIndex, lastIncludedTerm }: BodyOf<'InstallSnapshot'>, peer: string): void {
    const judge = this.#judge;
    const came = `the snapshot ends at index ${lastIncludedIndex} with term ${lastIncludedTerm}`;
    if (!hasEntry(this.committed, lastIncludedIndex, lastIncludedTerm)) {
      const expected = `the index and term of an entry of the committed log ${showLog(this.committed)}`;
      judge.fail(rules.takeSnapshot, expected, came, peer);
    }
    if (this.compacted === 0) {
      const expected = 'entries, because no `compact` has told the node to take a snapshot';
      judge.fail(rules.takeSnapshot, expected, came, peer);
    }
  }

  #voted({ candidateId, lastLogIndex, lastLogTerm }: BodyOf<'RequestVote'>): void {
    const lastTerm = this.entries.at(-1)?.term ?? 0;
    if ((lastLogTerm - lastTerm || lastLogIndex - this.entries.length) >= 0) return;
    const reason =
      lastLogTerm < lastTerm ? 'in an earlier term' : 'in the same term, and is shorter';
    this.#judge.object(
      rules.electionRestriction,
      `a refusal, because the log of ${candidateId} ends ${reason}`,
      `${this.#judge.id} granted its vote`,
    );
  }

  #campaigned({ lastLogIndex, lastLogTerm }: BodyOf<'RequestVote'>, peer: string): void {
    if (lastLogIndex >= this.entries.length && this.#fits(lastLogIndex, lastLogTerm)) return;
    this.#judge.object(
      rules.advertiseLastEntry,
      `lastLogIndex ${this.entries.length} and lastLogTerm ${this.entries.at(-1)?.term ?? 0}, for the log ${showLog(this.entries)}`,
      `${this.#judge.id} sent lastLogIndex ${lastLogIndex} and lastLogTerm ${lastLogTerm}`,
      peer,
    );
  }

  /** Returns whether the node could have an entry with this index and term. If so, records that entry. */
  #fits(index: number, term: number): boolean {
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

  #led(request: BodyOf<'AppendEntries'>, peer: string): void {
    const { prevLogIndex, prevLogTerm, leaderCommit } = request;
    if (!this.#fits(prevLogIndex, prevLogTerm)) {
      const { term, by } = this.#acknowledged;
      const hasMoved = term === request.term && Number(by.get(peer)) > 0;
      this.#judge.object(
        hasMoved && prevLogIndex > this.entries.length
          ? rules.moveBehindRequest
          : rules.describeOwnLog,
        `the index and term of an entry of the log ${showLog(this.entries)}, or 0 and 0`,
        `${this.#judge.id} sent prevLogIndex ${prevLogIndex} and prevLogTerm ${prevLogTerm}`,
        peer,
      );
      return;
    }
    for (const [offset, entry] of request.entries.entries()) {
      this.#showed(prevLogIndex + 1 + offset, { ...entry, command: entry.command ?? null }, peer);
    }
    if (leaderCommit > this.agreesUpTo(this.committed)) this.#committedEarly(leaderCommit);
  }

  #showed(index: number, entry: Entry, peer: string): void {
    const judge = this.#judge;
    const { term, command } = entry;
    const came = `${judge.id} sent ${show(command)} of term ${term} as entry ${index}`;
    const slot = this.entries[index - 1];
    const mayRepeat =
      command === null || command.type === 'read' || Number(this.commands.get(show(command))) > 1;
    const other = mayRepeat ? 0 : indexOf(command, this.entries);
    if (other !== 0 && other !== index) {
      judge.object(
        rules.describeOwnLog,
        `${show(command)} once, as entry ${other}. The first of \`entries\` has the index prevLogIndex + 1`,
        came,
        peer,
      );
    } else if (slot?.command !== undefined) {
      if (slot.term === term && show(slot.command) === show(command)) return;
      const expected = `entry ${index} as it was: ${show(slot.command)} of term ${slot.term}`;
      judge.object(rules.leaderAppendOnly, expected, came, peer);
    } else if (this.#fits(index, term) && (command === null || this.commands.has(show(command)))) {
      this.entries[index - 1] = entry;
    } else {
      const expected = `a client's command or a no-op, of term ${this.#terms.shown}, as entry ${index}`;
      judge.object(rules.replicateCommands, expected, came, peer);
    }
  }

  #committedEarly(index: number): void {
    const judge = this.#judge;
    const expected = `a leaderCommit of at most ${this.agreesUpTo(this.committed)}`;
    const came = `${judge.id} sent leaderCommit ${index}`;
    const { shown } = this.#terms;
    if (this.#acknowledged.term !== shown && (this.entries[index - 1]?.term ?? shown) < shown) {
      const reason = `no leader has told ${judge.id} that its entry ${index} is committed`;
      judge.object(rules.followerCommit, `${expected}, because ${reason}`, came);
    } else if (this.storedOn(judge.majority) >= index) {
      const reason = `no entry of term ${shown} is on a majority`;
      judge.object(rules.commitOwnTerm, `${expected}, because ${reason}`, came);
    } else {
      const reason = `fewer than ${judge.majority} of the ${judge.size} nodes are known to have entry ${index}`;
      judge.object(rules.commitByMajority, `${expected}, because ${reason}`, came);
    }
  }
}
