/** The extras, as changes of the short Raft. Each works without the other. */

import type { Replacement } from './short-raft.ts';

const before = (find: string, added: string): Replacement => [find, `${added}\n${find}`];

/** Deleted entries leave holes in the array, so that the short Raft's indexes stay as they are. */
export const withSnapshots: readonly Replacement[] = [
  before(
    '  // Volatile.\n',
    'snapshot = { index: 0, term: 0, data: [] }; sentSnapshots = new Map();',
  ),
  ['after a restart\n', 'after a restart\nthis.restore();\n'],
  ['index === 0 ? 0 : this.log', 'index === this.snapshot.index ? this.snapshot.term : this.log'],
  ['this.log.at(-1)?.term ?? 0', 'this.termAt(this.log.length)'],
  before(
    "      case 'read':",
    `case 'compact':
    return this.keep({ index: this.lastApplied, term: this.termAt(this.lastApplied), data: [...this.store] });
  case 'InstallSnapshot':
    this.onInstallSnapshot(body);
    return this.wire.reply(message, { type: 'InstallSnapshotResult', term: this.currentTerm });
  case 'InstallSnapshotResult':
    return this.onAppendEntriesResult(src, { ...body, success: true, matchIndex: this.sentSnapshots.get(body.in_reply_to) });`,
  ),
  before(
    '    this.wire.send<AppendEntries>(',
    `const { index, term, data } = this.snapshot;
    if (prevLogIndex < index) {
      const id = this.wire.send(peer, { type: 'InstallSnapshot', term: this.currentTerm, leaderId: this.wire.id,
        lastIncludedIndex: index, lastIncludedTerm: term, offset: 0, data, done: true });
      return this.sentSnapshots.set(id, index);
    }`,
  ),
  before(
    '  // ---- Clients',
    `keep(snapshot) {
    this.snapshot = snapshot;
    this.log.length = Math.max(this.log.length, snapshot.index);
    this.log.fill(null, 0, snapshot.index);
    this.wire.save({ snapshot, log: this.log });
  }
  restore() {
    this.store = new Map(this.snapshot.data);
    this.commitIndex = this.lastApplied = this.snapshot.index;
  }
  onInstallSnapshot({ term, leaderId, lastIncludedIndex: index, lastIncludedTerm, data }) {
    if (term < this.currentTerm) return;
    Object.assign(this, { role: 'follower', leaderId, heardAt: this.now });
    this.resetElectionTimer();
    if (index <= this.commitIndex) return;
    if (this.termAt(index) !== lastIncludedTerm) this.log = [];
    this.keep({ index, term: lastIncludedTerm, data });
    this.restore(); // installed
  }`,
  ),
];

export const withPreVote: readonly Replacement[] = [
  before('  heartbeatDue = 0;', 'preVotes = new Set(); heardAt = -Infinity;'),
  before('    this.leaderId = leaderId;', "this.heardAt = this.now; this.role = 'follower';"),
  before(
    '    // A higher term means',
    `if (body.type === 'PreVote') return this.wire.reply(message, this.onPreVote(body));
    if (body.type === 'PreVoteResult' && body.voteGranted) return this.onGrant(src, body.term);`,
  ),
  ['this.electionDue) this.startElection();', 'this.electionDue) this.startPreVote();'],
  before(
    '  // ---- Leaders',
    `startPreVote() {
    this.role = 'asking';
    this.preVotes = new Set();
    this.resetElectionTimer();
    for (const peer of this.wire.peers) {
      this.wire.send(peer, { type: 'PreVote', term: this.currentTerm + 1, candidateId: this.wire.id,
        lastLogIndex: this.log.length, lastLogTerm: this.lastLogTerm() });
    }
    this.onGrant(this.wire.id, this.currentTerm + 1);
  }
  onGrant(voter, term) {
    if (this.role !== 'asking' || term !== this.currentTerm + 1) return;
    if (this.isMajority(this.preVotes.add(voter).size)) this.startElection();
  }
  onPreVote({ term, lastLogIndex, lastLogTerm }) {
    const hasLeader = this.role === 'leader' || this.now < this.heardAt + electionTimeoutMs;
    const isUpToDate = (lastLogTerm - this.lastLogTerm() || lastLogIndex - this.log.length) >= 0;
    const voteGranted = term > this.currentTerm && isUpToDate && !hasLeader;
    return { type: 'PreVoteResult', term: voteGranted ? term : this.currentTerm, voteGranted };
  }`,
  ),
];
