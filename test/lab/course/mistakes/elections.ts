/** Mistakes in terms, votes, elections and heartbeats. */

import type { ClassicMistake } from './mistake.ts';

export const elections: readonly ClassicMistake[] = [
  {
    name: 'a later term raises the own one by 1',
    stage: 2,
    rule: 'adopt-higher-term',
    replacements: [
      [
        "if ('term' in body && body.term > this.currentTerm) this.enterTerm(body.term);",
        "if ('term' in body && body.term > this.currentTerm) this.enterTerm(this.currentTerm + 1);",
      ],
    ],
  },
  {
    name: 'a candidate of an earlier term gets the vote',
    stage: 2,
    rule: 'refuse-stale-term',
    replacements: [['if (term < this.currentTerm) return { ...result, voteGranted: false };', '']],
  },
  {
    name: "a refusal carries the request's term",
    stage: 2,
    rule: 'terms-never-decrease',
    replacements: [
      [
        'if (term < this.currentTerm) return { ...result, voteGranted: false };',
        'if (term < this.currentTerm) return { ...result, term, voteGranted: false };',
      ],
    ],
  },
  {
    name: 'a refused candidate gets no answer',
    stage: 2,
    rule: 'answer-requests',
    replacements: [
      [
        'return this.wire.reply(message, this.onRequestVote(body));',
        '{ const result = this.onRequestVote(body); return result.voteGranted ? this.wire.reply(message, result) : undefined; }',
      ],
    ],
  },
  {
    name: 'an equal log gets no vote',
    stage: 2,
    rule: 'grant-vote',
    replacements: [['lastLogIndex >= this.log.length', 'lastLogIndex > this.log.length']],
  },
  {
    name: 'the vote is not recorded',
    stage: 2,
    rule: 'one-vote-per-term',
    replacements: [['this.votedFor = candidateId;', '']],
  },
  {
    name: 'an equal term clears the vote',
    stage: 2,
    rule: 'one-vote-per-term',
    replacements: [
      [
        "if ('term' in body && body.term > this.currentTerm) this.enterTerm(body.term);",
        "if ('term' in body && body.term >= this.currentTerm) this.enterTerm(body.term);",
      ],
    ],
  },
  {
    name: 'a repeated request is refused',
    stage: 2,
    rule: 'repeat-vote',
    replacements: [
      ['this.votedFor === null || this.votedFor === candidateId', 'this.votedFor === null'],
    ],
  },
  {
    name: 'a new term keeps the vote',
    stage: 2,
    rule: 'new-term-new-vote',
    replacements: [['this.votedFor = null;', '']],
  },
  {
    name: 'a candidate never times out',
    stage: 3,
    rule: 'election-timeout',
    replacements: [["this.role !== 'leader' && now", "this.role === 'follower' && now"]],
  },
  {
    name: 'an election does not restart the timer',
    stage: 3,
    rule: 'election-timeout',
    replacements: [
      ['new Set([this.wire.id]);\n    this.resetElectionTimer();', 'new Set([this.wire.id]);'],
    ],
  },
  {
    name: 'a candidate tries again in the same term',
    stage: 3,
    rule: 'campaign-in-new-term',
    replacements: [
      [
        'this.enterTerm(this.currentTerm + 1);',
        "if (this.role !== 'candidate') this.enterTerm(this.currentTerm + 1);",
      ],
    ],
  },
  {
    name: 'a candidate skips a peer',
    stage: 3,
    rule: 'ask-everyone',
    replacements: [
      [
        'of this.wire.peers) this.wire.send(peer, request)',
        'of this.wire.peers.slice(1)) this.wire.send(peer, request)',
      ],
    ],
  },
  {
    name: 'the timeout is fixed',
    stage: 3,
    rule: 'random-timeouts',
    replacements: [['electionTimeoutMs * (1 + this.wire.random())', 'electionTimeoutMs']],
  },
  {
    name: 'the timeout is drawn once',
    stage: 3,
    rule: 'random-timeouts',
    replacements: [
      [
        'electionTimeoutMs * (1 + this.wire.random())',
        '(this.timeout ??= electionTimeoutMs * (1 + this.wire.random()))',
      ],
    ],
  },
  {
    name: 'all nodes draw the same timeouts',
    stage: 3,
    rule: 'random-timeouts',
    replacements: [
      [
        'electionTimeoutMs * (1 + this.wire.random())',
        'electionTimeoutMs + ((this.currentTerm * 7919) % 300)',
      ],
    ],
  },
  {
    name: 'a candidate does not record its own vote',
    stage: 3,
    rule: 'vote-for-yourself',
    replacements: [['this.votedFor = this.wire.id;', '']],
  },
  {
    name: 'half of the nodes are a majority',
    stage: 3,
    rule: 'win-by-majority',
    replacements: [
      ['count > (this.wire.peers.length + 1) / 2', 'count >= (this.wire.peers.length + 1) / 2'],
    ],
  },
  {
    name: 'a refusal counts as a vote',
    stage: 3,
    rule: 'win-by-majority',
    replacements: [['if (result.voteGranted) this.votes', 'this.votes']],
  },
  {
    name: 'votes are counted, not voters',
    stage: 3,
    rule: 'count-voters-once',
    replacements: [['this.votes.add(voter)', 'this.votes.add(voter + this.votes.size)']],
  },
  {
    name: 'a vote of an earlier term counts',
    stage: 3,
    rule: 'count-current-votes',
    replacements: [
      [
        "if (this.role !== 'candidate' || result.term !== this.currentTerm) return;",
        "if (this.role !== 'candidate') return;",
      ],
    ],
  },
  {
    name: 'votes are kept from one election to the next',
    stage: 3,
    rule: 'count-current-votes',
    replacements: [['this.votes = new Set([this.wire.id]);', 'this.votes.add(this.wire.id);']],
  },
  {
    name: 'a candidate does not count itself',
    stage: 3,
    rule: 'announce-victory',
    replacements: [['new Set([this.wire.id])', 'new Set()']],
  },
  {
    name: 'the term of a vote result is ignored',
    stage: 3,
    rule: 'step-down',
    replacements: [
      [
        "if ('term' in body && body.term > this.currentTerm) this.enterTerm(body.term);",
        "if ('term' in body && body.type !== 'RequestVoteResult' && body.term > this.currentTerm) this.enterTerm(body.term);",
      ],
    ],
  },
  {
    name: 'a vote does not restart the timer',
    stage: 3,
    rule: 'vote-restarts-timer',
    replacements: [
      [
        'this.wire.save({ votedFor: this.votedFor });\n    this.resetElectionTimer();',
        'this.wire.save({ votedFor: this.votedFor });',
      ],
    ],
  },
  {
    name: 'every RequestVote restarts the timer',
    stage: 3,
    rule: 'refusal-keeps-timer',
    replacements: [
      [
        'if (term < this.currentTerm) return { ...result, voteGranted: false };',
        'this.resetElectionTimer(); if (term < this.currentTerm) return { ...result, voteGranted: false };',
      ],
    ],
  },
  {
    name: 'a winner clears its vote',
    stage: 3,
    rule: 'vote-for-yourself',
    replacements: [["this.role = 'leader';", "this.role = 'leader'; this.votedFor = null;"]],
  },
  {
    name: 'a later term in a result keeps the vote',
    stage: 3,
    rule: 'new-term-new-vote',
    replacements: [
      [
        "if ('term' in body && body.term > this.currentTerm) this.enterTerm(body.term);",
        "if (body.term > this.currentTerm) { const { votedFor } = this; this.enterTerm(body.term); if (body.type.endsWith('Result')) this.votedFor = votedFor; }",
      ],
    ],
  },
  {
    name: 'a deposed leader restarts the timer',
    stage: 4,
    rule: 'refusal-keeps-timer',
    replacements: [
      [
        'if (term < this.currentTerm) return { ...result, success: false };',
        'this.resetElectionTimer(); if (term < this.currentTerm) return { ...result, success: false };',
      ],
    ],
  },
  {
    name: 'heartbeats are as rare as timeouts',
    stage: 4,
    rule: 'send-heartbeats',
    replacements: [['heartbeatMs = 50', 'heartbeatMs = 300']],
  },
  {
    name: 'a leader times out',
    stage: 4,
    rule: 'leader-keeps-leading',
    replacements: [
      [
        "this.role !== 'leader' && now >= this.electionDue",
        'this.wire.peers.length + this.votes.size !== 1 && now >= this.electionDue',
      ],
    ],
  },
  {
    name: 'a leader of the same term is refused',
    stage: 4,
    rule: 'accept-leader',
    replacements: [
      [
        'if (term < this.currentTerm) return { ...result, success: false };',
        'if (term < this.currentTerm || (this.votedFor ?? leaderId) !== leaderId) return { ...result, success: false };',
      ],
    ],
  },
  {
    name: 'only entries restart the timer',
    stage: 4,
    rule: 'heartbeat-restarts-timer',
    replacements: [
      [
        'this.leaderId = leaderId;\n    this.resetElectionTimer();',
        'this.leaderId = leaderId; if (entries.length > 0) this.resetElectionTimer();',
      ],
    ],
  },
  {
    name: 'only a matching request restarts the timer',
    stage: 5,
    rule: 'heartbeat-restarts-timer',
    replacements: [
      ['this.leaderId = leaderId;\n    this.resetElectionTimer();', 'this.leaderId = leaderId;'],
      [
        'if (this.termAt(prevLogIndex) !== prevLogTerm) return { ...result, success: false };',
        'if (this.termAt(prevLogIndex) !== prevLogTerm) return { ...result, success: false }; this.resetElectionTimer();',
      ],
    ],
  },
  {
    name: 'a deposed leader is accepted',
    stage: 4,
    rule: 'refuse-stale-leader',
    replacements: [['if (term < this.currentTerm) return { ...result, success: false };', '']],
  },
  {
    name: 'a candidate stays one when it hears the winner',
    stage: 4,
    rule: 'candidate-yields',
    replacements: [
      ["this.role = 'follower';\n    this.leaderId = leaderId;", 'this.leaderId = leaderId;'],
    ],
  },
  {
    name: 'a heartbeat clears the vote',
    stage: 4,
    rule: 'one-vote-per-term',
    replacements: [
      ['this.leaderId = leaderId;', 'this.leaderId = leaderId; this.votedFor = null;'],
    ],
  },
  {
    name: 'the term of an AppendEntries result is ignored',
    stage: 4,
    rule: 'leader-steps-down',
    replacements: [
      [
        "if ('term' in body && body.term > this.currentTerm) this.enterTerm(body.term);",
        "if ('term' in body && body.type !== 'AppendEntriesResult' && body.term > this.currentTerm) this.enterTerm(body.term);",
      ],
    ],
  },
  {
    name: 'a leader adopts a later term and goes on leading',
    stage: 4,
    rule: 'leader-steps-down',
    replacements: [
      [
        "this.role = 'follower';\n    this.leaderId = null;",
        "if (this.role !== 'leader') this.role = 'follower'; this.leaderId = null;",
      ],
    ],
  },
  {
    name: 'only requests without entries restart the timer',
    stage: 5,
    rule: 'heartbeat-restarts-timer',
    replacements: [
      [
        'this.leaderId = leaderId;\n    this.resetElectionTimer();',
        'this.leaderId = leaderId; if (entries.length === 0) this.resetElectionTimer();',
      ],
    ],
  },
];
