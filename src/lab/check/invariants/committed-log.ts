/** Tracks every entry that was ever in a log, and which entries are committed, even if no node knows that yet. */

import type { LogEntry, NodeTracker } from './node-tracker.ts';
import { isSameValue } from './same-value.ts';

interface RegisteredEntry {
  readonly entry: LogEntry;
  readonly termBefore: number;
}

type MembershipEntry = Extract<LogEntry, { kind: 'membership' }>;

export class CommittedLog {
  readonly #onViolation: (rule: string, detail: string) => void;
  /** Every entry ever seen in any node's log, keyed by log index and then by term. */
  readonly #registered: Map<number, RegisteredEntry>[] = [];
  readonly #committed: LogEntry[] = [];
  /** The term in which each entry was committed, which may be later than the entry's own term. */
  readonly #terms: number[] = [];
  readonly #memberships: MembershipEntry[] = [];
  /** The entries whose proposals were definitely rejected, as a map from index to terms. */
  readonly #refused = new Map<number, Set<number>>();

  constructor(onViolation: (rule: string, detail: string) => void) {
    this.#onViolation = onViolation;
  }

  /** The committed entries, starting at index 1. */
  get entries(): readonly LogEntry[] {
    return this.#committed;
  }

  has({ index, term }: LogEntry): boolean {
    return this.#committed[index - 1]?.term === term;
  }

  /** Returns the last committed membership entry at or before `index`, or null if the initial membership applies. */
  membershipAt(index: number): MembershipEntry | null {
    return this.#memberships.findLast((entry) => entry.index <= index) ?? null;
  }

  /**
   * Records an entry seen in a node's log, and checks the Log Matching Property (paper 5.3). Entries with the same
   * index and term must have the same content and the same preceding term. By induction, the logs then agree up to that
   * index.
   */
  register(entry: LogEntry, termBefore: number): void {
    const { index, term } = entry;
    if (term < termBefore) this.#onViolation('terms in a log never decrease', `${index}@${term}`);
    this.#registered[index] ??= new Map();
    const known = this.#registered[index]?.get(term);
    if (known === undefined) {
      this.#registered[index]?.set(term, { entry, termBefore });
      return;
    }
    const isSame = known.termBefore === termBefore && isSameContent(known.entry, entry);
    if (!isSame)
      this.#onViolation('logs that agree at an index agree before it', `${index}@${term}`);
  }

  /**
   * Returns the last entry committed before `term`, which that term's leader must have in its log. (Paper, Figure 3)
   */
  lastCommittedBefore(term: number): LogEntry | undefined {
    return this.#committed[this.#terms.findLastIndex((committedIn) => committedIn < term)];
  }

  /** Marks the log of the leader of `term` as committed up to `upTo`. */
  extend(leader: NodeTracker, upTo: number, term: number): void {
    for (let index = this.#committed.length + 1; index <= upTo; index++) {
      const entry = leader.entryAt(index);
      if (entry === undefined) {
        return this.#onViolation(
          'only committed entries are compacted',
          `the leader lacks entry ${index}`,
        );
      }
      this.#committed.push(entry);
      this.#terms.push(term);
      if (entry.kind === 'membership') this.#memberships.push(entry);
      this.#expectNotRefused(entry);
    }
  }

  /** Records that an entry's proposal was definitely rejected, so it must never be committed. */
  refuse(entry: LogEntry): void {
    const terms = this.#refused.get(entry.index) ?? new Set();
    this.#refused.set(entry.index, terms.add(entry.term));
    const committed = this.#committed[entry.index - 1];
    if (committed !== undefined) this.#expectNotRefused(committed);
  }

  #expectNotRefused({ index, term }: LogEntry): void {
    if (!this.#refused.get(index)?.has(term)) return;
    this.#onViolation('what was refused never takes effect', `${index}@${term}`);
  }
}

function isSameContent(a: LogEntry, b: LogEntry): boolean {
  if (a === b) return true;
  if (a.kind === 'command' && b.kind === 'command') return isSameValue(a.command, b.command);
  if (a.kind === 'membership' && b.kind === 'membership') {
    return isSameValue(a.membership, b.membership);
  }
  return a.kind === b.kind;
}
