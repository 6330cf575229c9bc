/**
 * A Raft that implements only what course pages 0 to N ask for. Where the pages allow a choice, it differs from the
 * reference solution: it matches responses by `msg_id`, and replicates entries only with heartbeats.
 */

import type { Message, Node, Wire } from '../../../../course/skeletons/typescript/wire.ts';
import type { Program } from '../../../../src/lab/teach/course/program.ts';
import {
  type Body,
  type BodyOf,
  type Entry,
  is,
} from '../../../../src/lab/teach/course/stages/fixture/messages.ts';
import { isCommand, resultOf } from '../../../../src/lab/teach/course/stages/fixture/store.ts';
import { programFrom } from './short-raft.ts';

export function solutionUpToPage(lastPage: number): Program {
  return programFrom((wire) => new PartialSolution(wire, lastPage));
}

class PartialSolution implements Node {
  term = 0;
  votedFor: string | null = null;
  log: Entry[] = [];
  role: 'follower' | 'candidate' | 'leader' = 'follower';
  leader: string | null = null;
  now = 0;
  /** The deadline of the next heartbeat for a leader, and of the next election otherwise. */
  deadline = 0;
  voters = new Set<string>();
  followers = new Map<string, { next: number; match: number }>();
  /** The state machine, represented as the list of commands applied so far. */
  readonly applied: Pick<Entry, 'command'>[] = [];
  readonly sent = new Map<unknown, BodyOf<'AppendEntries'>>();
  readonly waiting = new Map<number, { request: Message; term: number }>();
  readonly forwarded = new Map<unknown, Message>();
  readonly wire: Wire;
  readonly page: number;

  constructor(wire: Wire, page: number) {
    this.wire = wire;
    this.page = page;
    Object.assign(this, wire.saved);
    this.restartTimer();
  }

  onMessage(message: Message<Body>): void {
    const { src, body } = message;
    if (this.page >= 1 && isCommand(body)) return this.onCommand(message);
    if (this.page < 2) return;
    if (Number(body['term']) > this.term) this.enterTerm(Number(body['term']), null);
    if (is(body, 'RequestVote')) {
      const voteGranted = this.handleVoteRequest(body);
      this.wire.reply(message, { type: 'RequestVoteResult', term: this.term, voteGranted });
    } else if (is(body, 'RequestVoteResult')) {
      if (body.voteGranted && body.term === this.term) this.countVote(src);
    } else if (is(body, 'AppendEntries')) {
      if (this.page < 4) return;
      const success = this.handleAppendEntries(body);
      this.wire.reply(message, { type: 'AppendEntriesResult', term: this.term, success });
    } else if (is(body, 'AppendEntriesResult')) {
      if (this.page >= 5) this.onResult(src, body);
    } else {
      const request = this.forwarded.get(message.body['in_reply_to']);
      this.forwarded.delete(message.body['in_reply_to']);
      if (request !== undefined) this.wire.reply(request, body);
    }
  }

  onTick(now: number): void {
    this.now = now;
    if (this.page < 3 || now < this.deadline) return;
    if (this.role === 'leader' && this.page >= 4) return this.sendHeartbeats();
    if (this.role === 'leader') return;
    this.enterTerm(this.term + 1, this.wire.id);
    this.role = 'candidate';
    this.voters = new Set();
    this.restartTimer();
    for (const peer of this.wire.peers) {
      this.wire.send(peer, {
        type: 'RequestVote',
        term: this.term,
        candidateId: this.wire.id,
        lastLogIndex: this.log.length,
        lastLogTerm: this.termAt(this.log.length),
      });
    }
    this.countVote(this.wire.id);
  }

  termAt(index: number): number {
    return index === 0 ? 0 : (this.log[index - 1]?.term ?? -1);
  }

  isMajority(countVote: number): boolean {
    return 2 * countVote > this.wire.peers.length + 1;
  }

  restartTimer(): void {
    this.deadline = this.now + 300 + 300 * this.wire.random();
  }

  save(): void {
    if (this.page < 11) return;
    this.wire.save({ term: this.term, votedFor: this.votedFor, log: this.log });
  }

  enterTerm(term: number, votedFor: string | null): void {
    if (this.role === 'leader' && this.page >= 4) this.restartTimer();
    Object.assign(this, { term, votedFor, role: 'follower', leader: null });
    this.save();
  }

  handleVoteRequest({
    term,
    candidateId,
    lastLogIndex,
    lastLogTerm,
  }: BodyOf<'RequestVote'>): boolean {
    if (term < this.term || (this.votedFor ?? candidateId) !== candidateId) return false;
    const { length } = this.log;
    if (this.page >= 7 && (lastLogTerm - this.termAt(length) || lastLogIndex - length) < 0) {
      return false;
    }
    this.votedFor = candidateId;
    this.save();
    this.restartTimer();
    return true;
  }

  countVote(voter: string): void {
    if (this.role !== 'candidate' || !this.isMajority(this.voters.add(voter).size)) return;
    this.role = 'leader';
    const next = this.log.length + 1;
    this.followers = new Map(this.wire.peers.map((peer) => [peer, { next, match: 0 }]));
    this.sendHeartbeats();
  }

  sendHeartbeats(): void {
    this.deadline = this.now + 50;
    for (const [peer, { next }] of this.followers) {
      const request = {
        type: 'AppendEntries',
        term: this.term,
        leaderId: this.wire.id,
        prevLogIndex: next - 1,
        prevLogTerm: this.termAt(next - 1),
        entries: this.log.slice(next - 1),
        leaderCommit: this.applied.length,
      } as const;
      this.sent.set(this.wire.send(peer, request), request);
    }
  }

  handleAppendEntries(request: BodyOf<'AppendEntries'>): boolean {
    const { term, leaderId, prevLogIndex, prevLogTerm, entries, leaderCommit } = request;
    if (term < this.term) return false;
    this.role = 'follower';
    this.leader = leaderId;
    this.restartTimer();
    if (this.page < 5) return true;
    if (this.termAt(prevLogIndex) !== prevLogTerm) return false;
    for (const [offset, entry] of entries.entries()) {
      const index = prevLogIndex + 1 + offset;
      if (this.page >= 6 && this.termAt(index) !== entry.term) this.log.splice(index - 1);
      if (index > this.log.length) this.log.push(entry);
    }
    if (entries.length > 0) this.save();
    this.commit(Math.min(leaderCommit, prevLogIndex + entries.length));
    return true;
  }

  onResult(peer: string, result: Body & BodyOf<'AppendEntriesResult'>): void {
    const request = this.sent.get(result['in_reply_to']);
    const follower = this.followers.get(peer);
    if (this.role !== 'leader' || request === undefined || follower === undefined) return;
    if (this.page >= 6 && request.term !== this.term) return;
    if (result.success) {
      follower.next = request.prevLogIndex + request.entries.length + 1;
      follower.match = Math.max(follower.match, follower.next - 1);
      this.commitByCounting();
    } else if (this.page >= 6) follower.next = Math.max(1, follower.next - 1);
  }

  commitByCounting(): void {
    const matches = [this.log.length, ...[...this.followers.values()].map(({ match }) => match)];
    for (const index of matches) {
      const copies = matches.filter((match) => match >= index).length;
      if (this.isMajority(copies) && this.termAt(index) === this.term) this.commit(index);
    }
  }

  commit(index: number): void {
    if (this.page < 8) return;
    for (const { term, command } of this.log.slice(this.applied.length, index)) {
      const client = this.waiting.get(this.applied.length + 1);
      if (command !== null && client !== undefined && (this.page < 9 || client.term === term)) {
        this.wire.reply(client.request, resultOf(command, this.applied));
      }
      this.applied.push({ command });
    }
  }

  onCommand(request: Message<Body>): void {
    const { body: command } = request;
    if (this.page < 8 && (this.page < 5 || this.wire.peers.length === 0)) {
      this.wire.reply(request, resultOf(command, this.applied));
      this.applied.push({ command });
    } else if (this.role !== 'leader') {
      if (this.page < 9) return;
      if (this.leader === null) this.wire.reply(request, { type: 'error', code: 11 });
      else this.forwarded.set(this.wire.send(this.leader, command), request);
    } else if (this.page < 10 && command.type === 'read') {
      this.wire.reply(request, resultOf(command, this.applied));
    } else {
      this.waiting.set(this.log.push({ term: this.term, command }), { request, term: this.term });
      this.save();
      this.commitByCounting();
    }
  }
}
