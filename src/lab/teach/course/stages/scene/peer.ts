/** A peer that the grader simulates. It acts as a follower by default; test cases script any other behaviour. */

import type { Message } from '../../../../check/wire/mistake.ts';
import {
  type Body,
  type BodyOf,
  type Command,
  type Entry,
  hasEntries,
  hasEntry,
  is,
  isOfLeader,
  storeEntries,
} from './messages.ts';

export class Peer {
  readonly name: string;
  term = 0;
  log: Entry[] = [];
  /** The peer's commit index when it acts as leader. */
  commitIndex = 0;
  /** Which of the node's messages arrive. */
  link: 'up' | 'down' | 'only heartbeats' | 'only votes' = 'up';
  /** The peer automatically grants votes in terms above this one. In other terms, only the test case responds. */
  votesAfterTerm: number = Number.POSITIVE_INFINITY;
  /** Whether its responses go to `held`, until the check delivers them. */
  isSlow = false;
  /** How often each of its responses arrives. */
  copies = 1;
  readonly held: Message[] = [];
  /** The node's last message of each type, even if it was lost. */
  readonly last: Map<string, { readonly message: Message; readonly atMs: number }> = new Map();
  /** Answers a request, or returns null. A check may put its own function here. */
  answer: (request: Body) => Body | null = (request) => this.usualAnswer(request);
  readonly #committed: () => readonly Entry[];

  /** @param committed the committed log, from which the peer takes the entries that a snapshot covers */
  constructor(name: string, committed: () => readonly Entry[]) {
    this.name = name;
    this.#committed = committed;
  }

  hears(message: Message): boolean {
    if (this.link === 'only votes') return !isOfLeader(message.body);
    return this.link === 'up' || (this.link === 'only heartbeats' && !hasEntries(message));
  }

  /** Appends an entry of its term, as a leader. */
  add(command: Command): void {
    this.log.push({ term: this.term, command });
  }

  usualAnswer(request: Body): Body | null {
    if (is(request, 'AppendEntries')) return this.#append(request);
    if (is(request, 'InstallSnapshot')) return this.#install(request);
    if (is(request, 'PreVote')) {
      return { type: 'PreVoteResult', term: request.term, voteGranted: true };
    }
    if (!is(request, 'RequestVote') || request.term <= this.votesAfterTerm) return null;
    this.term = Math.max(this.term, request.term);
    return { type: 'RequestVoteResult', term: this.term, voteGranted: request.term === this.term };
  }

  #append(request: BodyOf<'AppendEntries'>): Body {
    const { prevLogIndex, prevLogTerm, entries } = request;
    this.term = Math.max(this.term, request.term);
    const result = { type: 'AppendEntriesResult', term: this.term };
    if (request.term === this.term && hasEntry(this.log, prevLogIndex, prevLogTerm)) {
      storeEntries(this.log, request);
      return { ...result, success: true, matchIndex: prevLogIndex + entries.length };
    }
    const conflictTerm = this.log[prevLogIndex - 1]?.term ?? null;
    const first = this.log.findIndex(({ term }) => term === conflictTerm);
    const conflictIndex = 1 + (first < 0 ? this.log.length : first);
    return { ...result, success: false, conflictTerm, conflictIndex };
  }

  #install({ term, lastIncludedIndex, lastIncludedTerm, done }: BodyOf<'InstallSnapshot'>): Body {
    this.term = Math.max(this.term, term);
    const isNews = !hasEntry(this.log, lastIncludedIndex, lastIncludedTerm);
    if (term === this.term && done && isNews) {
      this.log = this.#committed().slice(0, lastIncludedIndex);
    }
    return { type: 'InstallSnapshotResult', term: this.term };
  }
}
