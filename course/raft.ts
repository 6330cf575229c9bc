/**
 * The short Raft: a linearizable key-value store, in the order of Figure 2 of "In Search of an
 * Understandable Consensus Algorithm" (Ongaro and Ousterhout). § marks the paper's sections.
 *
 * The nodes elect a leader. The leader appends each client request to its log, and replicates the
 * log to the followers. An entry is committed once every later leader is sure to have it. Every node applies
 * the committed entries in order, so all go through the same states, and the leader answers.
 *
 * This file solves stages 1 to 12 of docs/learn/course. `bin/short-raft` runs it.
 */

import { type Message, type Node, run, type Wire } from './skeletons/typescript/wire.ts';

/** A follower waits between one and two times this long for a leader, before it starts an election. */
const electionTimeoutMs = 300;
const heartbeatMs = 50;
const maxEntriesPerMessage = 64;

type Command =
  | { type: 'read'; key: unknown }
  | { type: 'write'; key: unknown; value: unknown }
  | { type: 'cas'; key: unknown; from: unknown; to: unknown };

type Answer =
  | { type: 'read_ok'; value: unknown }
  | { type: 'write_ok' | 'cas_ok' }
  | { type: 'error'; code: number; text: string };

/** A command, or null for a no-op, and the term of the leader that received it. */
type Entry = { term: number; command: Command | null };

type AppendEntries = {
  type: 'AppendEntries';
  term: number;
  leaderId: string;
  /** The entry just before `entries`. The follower must have it. */
  prevLogIndex: number;
  prevLogTerm: number;
  entries: Entry[];
  leaderCommit: number;
};

/** Figure 2 has no `matchIndex`. Here it tells the leader which request has succeeded. */
type AppendEntriesResult =
  | { type: 'AppendEntriesResult'; term: number; success: true; matchIndex: number }
  | { type: 'AppendEntriesResult'; term: number; success: false };

type RequestVote = {
  type: 'RequestVote';
  term: number;
  candidateId: string;
  lastLogIndex: number;
  lastLogTerm: number;
};

type RequestVoteResult = { type: 'RequestVoteResult'; term: number; voteGranted: boolean };

type Rpc = AppendEntries | AppendEntriesResult | RequestVote | RequestVoteResult;

class Raft implements Node {
  // ---- State ----

  // Persistent: saved before the node sends anything that depends on it.
  currentTerm = 0;
  votedFor: string | null = null;
  /** Indexes begin at 1, so the entry at index i is `log[i - 1]`. */
  log: Entry[] = [];

  // Volatile.
  role: 'follower' | 'candidate' | 'leader' = 'follower';
  leaderId: string | null = null;
  commitIndex = 0;
  lastApplied = 0;
  now = 0;
  electionDue = 0;
  readonly store = new Map<string, unknown>();

  // Volatile, on candidates and leaders.
  votes = new Set<string>();
  /** For each follower, the next entry to send. It starts as a guess, and rejections correct it. */
  readonly nextIndex = new Map<string, number>();
  /** For each follower, the last entry that it is known to have. */
  readonly matchIndex = new Map<string, number>();
  heartbeatDue = 0;

  /** Client requests that wait for their entry to be applied, keyed by its index. */
  readonly waiting = new Map<number, { request: Message; term: number }>();
  /** Forwarded requests that wait for the leader's reply, keyed by the forwarded `msg_id`. */
  readonly forwarded = new Map<number | undefined, Message>();
  readonly wire: Wire;

  constructor(wire: Wire) {
    this.wire = wire;
    Object.assign(this, wire.saved); // currentTerm, votedFor and log, after a restart
    this.resetElectionTimer();
  }

  /** The term of an entry: 0 at index 0, and undefined beyond the end of the log. */
  termAt(index: number): number | undefined {
    return index === 0 ? 0 : this.log[index - 1]?.term;
  }

  lastLogTerm(): number {
    return this.log.at(-1)?.term ?? 0;
  }

  /** Any two majorities share a node. All of Raft's safety rests on that. */
  isMajority(count: number): boolean {
    return count > (this.wire.peers.length + 1) / 2;
  }

  // ---- AppendEntries RPC (§5.3) ----

  onAppendEntries(request: AppendEntries): AppendEntriesResult {
    const { term, leaderId, prevLogIndex, prevLogTerm, entries, leaderCommit } = request;
    const result = { type: 'AppendEntriesResult', term: this.currentTerm } as const;

    // 1. Reject a leader from an earlier term (§5.1).
    if (term < this.currentTerm) return { ...result, success: false };

    // This term has a leader, so it needs no election, even if the logs differ (§5.2).
    this.role = 'follower';
    this.leaderId = leaderId;
    this.resetElectionTimer();

    // 2. Reject unless the logs match at prevLogIndex. If they do, all earlier entries match too.
    if (this.termAt(prevLogIndex) !== prevLogTerm) return { ...result, success: false };

    for (const [offset, entry] of entries.entries()) {
      const index = prevLogIndex + 1 + offset;
      // Keep matching entries: a late request must not remove entries that came after it.
      if (this.termAt(index) === entry.term) continue;
      // 3. Delete a conflicting entry and all that follow it.
      this.log.length = index - 1;
      // 4. Append the new entry.
      this.log.push(entry);
    }
    if (entries.length > 0) this.wire.save({ log: this.log });

    // 5. Commit only up to the last entry that this request verified. Later ones may be replaced.
    const matchIndex = prevLogIndex + entries.length;
    this.commit(Math.min(leaderCommit, matchIndex));
    return { ...result, success: true, matchIndex };
  }

  // ---- RequestVote RPC (§5.2) ----

  onRequestVote({ term, candidateId, lastLogIndex, lastLogTerm }: RequestVote): RequestVoteResult {
    const result = { type: 'RequestVoteResult', term: this.currentTerm } as const;

    // 1. Reject a candidate from an earlier term (§5.1).
    if (term < this.currentTerm) return { ...result, voteGranted: false };

    // 2. Vote once per term, so that a term has at most one leader. Vote only for a log that is at
    // least as up-to-date as this one, so that the leader has every committed entry (§5.4.1).
    const isFree = this.votedFor === null || this.votedFor === candidateId;
    const isLater = lastLogTerm > this.lastLogTerm();
    const isAsLong = lastLogTerm === this.lastLogTerm() && lastLogIndex >= this.log.length;
    if (!isFree || !(isLater || isAsLong)) return { ...result, voteGranted: false };

    this.votedFor = candidateId;
    this.wire.save({ votedFor: this.votedFor });
    this.resetElectionTimer();
    return { ...result, voteGranted: true };
  }

  // ---- Rules for all servers ----

  onMessage(message: Message<Rpc | Command | Answer>): void {
    const { src, body } = message;
    // A higher term means that this node has missed an election (§5.1).
    if ('term' in body && body.term > this.currentTerm) this.enterTerm(body.term);
    switch (body.type) {
      case 'AppendEntries':
        return this.wire.reply(message, this.onAppendEntries(body));
      case 'RequestVote':
        return this.wire.reply(message, this.onRequestVote(body));
      case 'AppendEntriesResult':
        return this.onAppendEntriesResult(src, body);
      case 'RequestVoteResult':
        return this.onRequestVoteResult(src, body);
      case 'read':
      case 'write':
      case 'cas':
        return this.onCommand(message, body);
      default:
        return this.onForwardedAnswer(message);
    }
  }

  onTick(now: number): void {
    this.now = now;
    if (this.role === 'leader' && now >= this.heartbeatDue) this.broadcast();
    if (this.role !== 'leader' && now >= this.electionDue) this.startElection();
  }

  enterTerm(term: number): void {
    // A leader's election timer does not run, so it starts now.
    if (this.role === 'leader') this.resetElectionTimer();
    this.currentTerm = term;
    this.votedFor = null;
    this.wire.save({ currentTerm: this.currentTerm, votedFor: this.votedFor });
    this.role = 'follower';
    this.leaderId = null;
  }

  /** Raises the commit index, and applies the newly committed entries in order (§5.3). */
  commit(index: number): void {
    this.commitIndex = Math.max(this.commitIndex, index);
    for (const { term, command } of this.log.slice(this.lastApplied, this.commitIndex)) {
      this.lastApplied += 1;
      const client = this.waiting.get(this.lastApplied);
      this.waiting.delete(this.lastApplied);
      if (command === null) continue;
      const answer = apply(this.store, command);
      // A later leader may have put another command at the index for which the client waits.
      if (client?.term === term) this.wire.reply(client.request, answer);
    }
  }

  // ---- Followers and candidates (§5.2) ----

  /** The timeout is random, so that one candidate usually wins before the next one starts. */
  resetElectionTimer(): void {
    this.electionDue = this.now + electionTimeoutMs * (1 + this.wire.random());
  }

  startElection(): void {
    this.enterTerm(this.currentTerm + 1);
    this.role = 'candidate';
    this.votedFor = this.wire.id;
    this.wire.save({ votedFor: this.wire.id });
    this.votes = new Set([this.wire.id]);
    this.resetElectionTimer();
    const request: RequestVote = {
      type: 'RequestVote',
      term: this.currentTerm,
      candidateId: this.wire.id,
      lastLogIndex: this.log.length,
      lastLogTerm: this.lastLogTerm(),
    };
    for (const peer of this.wire.peers) this.wire.send(peer, request);
    if (this.wire.peers.length === 0) this.becomeLeader();
  }

  onRequestVoteResult(voter: string, result: RequestVoteResult): void {
    // The network may deliver a result late, or twice.
    if (this.role !== 'candidate' || result.term !== this.currentTerm) return;
    if (result.voteGranted) this.votes.add(voter);
    if (this.isMajority(this.votes.size)) this.becomeLeader();
  }

  // ---- Leaders (§5.3) ----

  becomeLeader(): void {
    this.role = 'leader';
    for (const peer of this.wire.peers) {
      this.nextIndex.set(peer, this.log.length + 1);
      this.matchIndex.set(peer, 0);
    }
    this.broadcast();
  }

  /** Sends each follower what it lacks. A request without entries is a heartbeat. */
  broadcast(): void {
    this.heartbeatDue = this.now + heartbeatMs;
    for (const peer of this.wire.peers) this.sendAppendEntries(peer);
  }

  sendAppendEntries(peer: string): void {
    const prevLogIndex = (this.nextIndex.get(peer) ?? 1) - 1;
    this.wire.send<AppendEntries>(peer, {
      type: 'AppendEntries',
      term: this.currentTerm,
      leaderId: this.wire.id,
      prevLogIndex,
      prevLogTerm: this.termAt(prevLogIndex) ?? 0,
      entries: this.log.slice(prevLogIndex, prevLogIndex + maxEntriesPerMessage),
      leaderCommit: this.commitIndex,
    });
  }

  onAppendEntriesResult(peer: string, result: AppendEntriesResult): void {
    if (this.role !== 'leader' || result.term !== this.currentTerm) return;
    const matchIndex = this.matchIndex.get(peer) ?? 0;
    const nextIndex = this.nextIndex.get(peer) ?? 1;
    if (result.success && result.matchIndex > matchIndex) {
      this.matchIndex.set(peer, result.matchIndex);
      this.nextIndex.set(peer, result.matchIndex + 1);
      this.advanceCommitIndex();
      if (result.matchIndex < this.log.length) this.sendAppendEntries(peer);
    } else if (!result.success && nextIndex > matchIndex + 1) {
      // Decrement nextIndex until the logs match (Figure 7).
      this.nextIndex.set(peer, nextIndex - 1);
      this.sendAppendEntries(peer);
    }
  }

  /**
   * Commits the last entry of this term that a majority has, and with it all before it. A majority
   * is not enough for an entry of an earlier term: it can still be replaced (§5.4.2, Figure 8).
   */
  advanceCommitIndex(): void {
    for (let index = this.log.length; index > this.commitIndex; index--) {
      if (this.termAt(index) !== this.currentTerm) return;
      const followers = [...this.matchIndex.values()].filter((match) => match >= index);
      if (this.isMajority(followers.length + 1)) return this.commit(index);
    }
  }

  // ---- Clients (§8) ----

  /** Reads go through the log, too: a leader may have been replaced without knowing it. */
  onCommand(request: Message, command: Command): void {
    if (this.role === 'leader') {
      this.log.push({ term: this.currentTerm, command });
      this.wire.save({ log: this.log });
      this.waiting.set(this.log.length, { request, term: this.currentTerm });
      this.broadcast();
      this.advanceCommitIndex(); // A single node is a majority.
    } else if (this.leaderId !== null) {
      // Forward once. If no answer comes, the command may still have been executed.
      this.forwarded.set(this.wire.send(this.leaderId, command), request);
    } else {
      this.wire.reply(request, { type: 'error', code: 11, text: 'no leader is known' });
    }
  }

  onForwardedAnswer({ body }: Message): void {
    const request = this.forwarded.get(body.in_reply_to);
    this.forwarded.delete(body.in_reply_to);
    if (request !== undefined) this.wire.reply(request, body);
  }
}

/** The state machine. Its answer depends only on the commands so far, so all nodes agree. */
function apply(store: Map<string, unknown>, command: Command): Answer {
  const key = JSON.stringify(command.key);
  if (command.type === 'write') {
    store.set(key, command.value);
    return { type: 'write_ok' };
  }
  if (!store.has(key)) return { type: 'error', code: 20, text: 'the key does not exist' };
  if (command.type === 'read') return { type: 'read_ok', value: store.get(key) };
  if (JSON.stringify(store.get(key)) !== JSON.stringify(command.from)) {
    return { type: 'error', code: 22, text: 'the key has another value' };
  }
  store.set(key, command.to);
  return { type: 'cas_ok' };
}

run((wire) => new Raft(wire));
