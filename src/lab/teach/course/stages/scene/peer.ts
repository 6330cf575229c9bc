/** A peer that the grader simulates. It acts as a follower by default; test cases script any other behaviour. */

import type { Message } from '../../../../check/wire/violation.ts';
import {
  type Body,
  type BodyOf,
  type Command,
  type Entry,
  hasEntries,
  hasEntry,
  is,
  isLeaderRequest,
  storeEntries,
} from './messages.ts';

export class Peer {
  readonly name: string;
  term = 0;
  log: Entry[] = [];
  /** The peer's commit index when it acts as leader. */
  commitIndex = 0;
  /** Controls which messages from the node under test reach this peer. */
  link: 'up' | 'down' | 'only heartbeats' | 'only votes' = 'up';
  /** The peer automatically grants votes in terms above this value. It leaves other RequestVotes unanswered. */
  votesAfterTerm: number = Number.POSITIVE_INFINITY;
  /** If true, the peer's responses are queued in `heldResponses` until the test delivers them. */
  holdsResponses = false;
  /** How many copies of each response the network delivers from this peer. */
  copies = 1;
  readonly heldResponses: Message[] = [];
  /** The last message of each type that the node sent to this peer, including messages that were dropped. */
  readonly lastByType: Map<string, { readonly message: Message; readonly atMs: number }> =
    new Map();
  /** Returns the peer's response to a request, or null for no response. Tests may replace this function. */
  respond: (request: Body) => Body | null = (request) => this.defaultResponse(request);
  readonly #committed: () => readonly Entry[];

  /** @param committed returns the cluster's committed log, which the peer copies when it installs a snapshot */
  constructor(name: string, committed: () => readonly Entry[]) {
    this.name = name;
    this.#committed = committed;
  }

  canReceive(message: Message): boolean {
    if (this.link === 'only votes') return !isLeaderRequest(message.body);
    return this.link === 'up' || (this.link === 'only heartbeats' && !hasEntries(message));
  }

  /** Appends an entry to the peer's log in its current term, as a leader would. */
  add(command: Command): void {
    this.log.push({ term: this.term, command });
  }

  defaultResponse(request: Body): Body | null {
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
    const isNew = !hasEntry(this.log, lastIncludedIndex, lastIncludedTerm);
    if (term === this.term && done && isNew) {
      this.log = this.#committed().slice(0, lastIncludedIndex);
    }
    return { type: 'InstallSnapshotResult', term: this.term };
  }
}
