/**
 * Facts about the whole cluster that must never change: the leader of each term, the votes, the
 * created entries, and the committed ones. No single node knows them, but an observer of all
 * nodes does. In the published TLA+ specification these are the history variables.
 */

import { fingerprintOfEntry } from './fingerprint.ts';
import type { Log } from './log.ts';
import type { EntryView, MembershipAtView } from './view.ts';
import { assertRule } from './violation.ts';

/** The placeholder term of entries that were already in a snapshot when observation began. */
const unknownTerm = -1;

export class History {
  readonly #leaders = new Map<number, string>();
  /** For each term, the candidate that each voter has voted for. */
  readonly #votes = new Map<number, Map<string, string>>();
  /** The fingerprint of each entry that a leader has created, keyed by term and then by index. (Paper 5.3) */
  readonly #created = new Map<number, Map<number, number>>();
  /** The terms of the committed entries: `#committed[index]`. */
  readonly #committed: number[] = [0];
  /** The term of the leader that committed each entry. These never decrease. */
  readonly #committedIn: number[] = [0];
  /** The initial membership, followed by all committed membership entries. */
  readonly #memberships: MembershipAtView[];

  constructor(first: MembershipAtView) {
    this.#memberships = [first];
  }

  leaderOf(term: number): string | null {
    return this.#leaders.get(term) ?? null;
  }

  /** Election safety: at most one leader per term. (Paper 5.2, Figure 3) */
  recordLeader(node: string, term: number): void {
    const other = this.#leaders.get(term);
    assertRule(other === undefined || other === node, node, 'a term has at most one leader', other);
    this.#leaders.set(term, node);
  }

  /** Each voter casts at most one vote per term, even after a restart. (Paper 5.2) */
  recordVote(node: string, term: number, candidate: string): void {
    const votes = this.#votes.get(term) ?? new Map<string, string>();
    this.#votes.set(term, votes);
    const earlier = votes.get(node) ?? candidate;
    assertRule(
      earlier === candidate,
      node,
      'a node votes for one candidate per term',
      term,
      earlier,
    );
    votes.set(node, candidate);
  }

  /** Records an entry that a leader has created. */
  recordCreated(node: string, entry: EntryView): void {
    const { term, index } = entry;
    const fingerprints = this.#created.get(term) ?? new Map<number, number>();
    this.#created.set(term, fingerprints);
    assertRule(
      !fingerprints.has(index),
      node,
      'an index and term identify only one entry',
      index,
      term,
    );
    fingerprints.set(index, fingerprintOfEntry(entry));
  }

  /** Log matching: all entries with the same index and term have the same content. (Paper 5.3) */
  checkEntry(node: string, entry: EntryView): void {
    const created = this.#created.get(entry.term)?.get(entry.index);
    const isGenuine = created === fingerprintOfEntry(entry);
    assertRule(
      isGenuine,
      node,
      'an entry matches the one that its leader created',
      entry.index,
      entry.term,
    );
  }

  /** Registers the log entries that a node already had when checking began, and treats them as valid. */
  adopt(node: string, log: Log): void {
    for (let index = log.baseIndex + 1; index <= log.lastIndex; index++) {
      const entry = log.entryAt(index);
      if (entry === null) continue;
      if (this.#created.get(entry.term)?.has(index) === true) this.checkEntry(node, entry);
      else this.recordCreated(node, entry);
    }
  }

  get committedIndex(): number {
    return this.#committed.length - 1;
  }

  committedTerm(index: number): number | null {
    return this.#committed[index] ?? null;
  }

  /** Returns the last index that was committed in a term before `term`. */
  committedBefore(term: number): number {
    return this.#committedIn.findLastIndex((committedIn) => committedIn < term);
  }

  /** Records that the leader of `term` has committed its log up to `to`. */
  commit(node: string, term: number, log: Log, from: number, to: number): void {
    this.checkCommitted(node, log, from, Math.min(to, this.committedIndex));
    for (let index = this.committedIndex + 1; index <= to; index++) {
      const entry = log.entryAt(index);
      assertRule(entry !== null, node, 'committed entries are in the log', index);
      this.#committed.push(entry.term);
      this.#committedIn.push(term);
      if (entry.kind === 'membership') {
        this.#memberships.push({ index, membership: entry.membership });
      }
    }
  }

  /** State machine safety: all nodes have the same committed entry at each index. (Figure 3) */
  checkCommitted(node: string, log: Log, from: number, to: number): void {
    assertRule(
      to <= this.committedIndex,
      node,
      'a node commits only entries that a leader has committed',
      to,
    );
    for (let index = Math.max(from, log.baseIndex); index <= to; index++) {
      const term = this.#committed[index];
      const isSame = term === unknownTerm || term === log.termAt(index);
      assertRule(isSame, node, 'committed entries are the same on all nodes', index);
    }
  }

  /**
   * Marks the entries up to `index` as committed, because they are in a snapshot that existed before checking began.
   */
  adoptCommitted(index: number, term: number, membership: MembershipAtView): void {
    if (index <= this.committedIndex) return;
    while (this.committedIndex < index - 1) this.#committed.push(unknownTerm);
    this.#committed.push(term);
    while (this.#committedIn.length < this.#committed.length) this.#committedIn.push(0);
    this.#memberships.push(membership);
  }

  membershipAt(index: number): MembershipAtView | null {
    return this.#memberships.findLast((it) => it.index <= index) ?? null;
  }
}
