/** Mistakes in replication, the election restriction and commitment. */

import type { ClassicMistake } from './mistake.ts';

export const logs: readonly ClassicMistake[] = [
  {
    name: 'only the length of the log is checked',
    stage: 5,
    rule: 'consistency-check',
    replacements: [
      [
        'if (this.termAt(prevLogIndex) !== prevLogTerm) return { ...result, success: false };',
        'if (prevLogIndex > this.log.length) return { ...result, success: false };',
      ],
    ],
  },
  {
    name: 'heartbeats are not checked',
    stage: 5,
    rule: 'consistency-check',
    replacements: [
      [
        'if (this.termAt(prevLogIndex) !== prevLogTerm) return { ...result, success: false };',
        'if (entries.length > 0 && this.termAt(prevLogIndex) !== prevLogTerm) return { ...result, success: false };',
      ],
    ],
  },
  {
    name: "entries get the request's term",
    stage: 5,
    rule: 'store-entries',
    replacements: [['this.log.push(entry);', 'this.log.push({ ...entry, term });']],
  },
  {
    name: 'only the first entry of a request is stored',
    stage: 5,
    rule: 'store-entries',
    replacements: [['of entries.entries()', 'of entries.slice(0, 1).entries()']],
  },
  {
    name: 'entries are appended wherever the log ends',
    stage: 5,
    rule: 'store-once',
    replacements: [
      ['if (this.termAt(index) === entry.term) continue;', ''],
      ['this.log.length = index - 1;', ''],
    ],
  },
  {
    name: 'prevLogTerm is the current term',
    stage: 5,
    rule: 'describe-own-log',
    replacements: [['this.termAt(prevLogIndex) ?? 0', 'prevLogIndex === 0 ? 0 : this.currentTerm']],
  },
  {
    name: 'nextIndex does not move',
    stage: 5,
    rule: 'replicate-commands',
    replacements: [
      ['this.nextIndex.set(peer, result.matchIndex + 1);', ''],
      ['maxEntriesPerMessage = 64', 'maxEntriesPerMessage = 1'],
    ],
  },
  {
    name: 'entries are sent only once',
    stage: 5,
    rule: 'resend-lost-entries',
    replacements: [
      [
        'leaderCommit: this.commitIndex,\n    });',
        'leaderCommit: this.commitIndex }); this.nextIndex.set(peer, this.log.length + 1);',
      ],
      ['!result.success && nextIndex > matchIndex + 1', 'false'],
    ],
  },
  {
    name: 'lastLogTerm is the current term',
    stage: 5,
    rule: 'advertise-last-entry',
    replacements: [
      [
        'lastLogTerm: this.lastLogTerm(),',
        'lastLogTerm: this.log.length === 0 ? 0 : this.currentTerm,',
      ],
    ],
  },
  {
    name: 'lastLogIndex is the commit index',
    stage: 5,
    rule: 'advertise-last-entry',
    replacements: [['lastLogIndex: this.log.length,', 'lastLogIndex: this.commitIndex,']],
  },
  {
    name: 'every success gets a new request',
    stage: 5,
    rule: 'rest-when-idle',
    replacements: [
      [
        'if (result.success &&',
        'if (result.success && result.matchIndex <= matchIndex) this.sendAppendEntries(peer); if (result.success &&',
      ],
    ],
  },
  {
    name: 'lastLogTerm is the term before the election',
    stage: 5,
    rule: 'advertise-last-entry',
    replacements: [
      ['lastLogTerm: this.lastLogTerm(),', 'lastLogTerm: this.log.length && this.currentTerm - 1,'],
    ],
  },
  {
    name: 'a conflicting entry is kept',
    stage: 6,
    rule: 'delete-conflicts',
    replacements: [
      [
        'if (this.termAt(index) === entry.term) continue;',
        'if (index <= this.log.length) continue;',
      ],
    ],
  },
  {
    name: 'a conflicting entry is overwritten, and those behind it stay',
    stage: 6,
    rule: 'delete-conflicts',
    replacements: [
      ['this.log.length = index - 1;', ''],
      ['this.log.push(entry);', 'this.log[index - 1] = entry;'],
    ],
  },
  {
    name: 'the log is cut at prevLogIndex',
    stage: 6,
    rule: 'delete-only-conflicts',
    replacements: [
      [
        'if (this.termAt(prevLogIndex) !== prevLogTerm) return { ...result, success: false };',
        'if (this.termAt(prevLogIndex) !== prevLogTerm) return { ...result, success: false }; if (entries.length > 0) this.log.length = prevLogIndex;',
      ],
    ],
  },
  {
    name: 'a heartbeat cuts the log',
    stage: 6,
    rule: 'delete-only-conflicts',
    replacements: [
      [
        'if (this.termAt(prevLogIndex) !== prevLogTerm) return { ...result, success: false };',
        'if (this.termAt(prevLogIndex) !== prevLogTerm) return { ...result, success: false }; if (entries.length === 0) this.log.length = prevLogIndex;',
      ],
    ],
  },
  {
    name: "matchIndex is the length of the follower's log",
    stage: 6,
    rule: 'honest-match-index',
    replacements: [
      ['success: true, matchIndex };', 'success: true, matchIndex: this.log.length };'],
    ],
  },
  {
    name: 'a leader sends old entries with its own term',
    stage: 6,
    rule: 'leader-append-only',
    replacements: [
      [
        'prevLogIndex + maxEntriesPerMessage),',
        'prevLogIndex + maxEntriesPerMessage).map((entry) => ({ ...entry, term: this.currentTerm })),',
      ],
    ],
  },
  {
    name: 'a refusal changes nothing',
    stage: 6,
    rule: 'back-up',
    replacements: [['!result.success && nextIndex > matchIndex + 1', 'false']],
  },
  {
    name: 'nextIndex never reaches 1',
    stage: 6,
    rule: 'back-up',
    replacements: [
      [
        '!result.success && nextIndex > matchIndex + 1',
        '!result.success && nextIndex > matchIndex + 1 && nextIndex > 2',
      ],
    ],
  },
  {
    name: 'refusals take nextIndex below 1',
    stage: 6,
    rule: 'back-up',
    replacements: [['!result.success && nextIndex > matchIndex + 1', '!result.success']],
  },
  {
    name: 'a late refusal lowers nextIndex, and only news raises it',
    stage: 6,
    rule: 'survive-late-results',
    replacements: [
      ['nextIndex > matchIndex + 1', 'nextIndex > 1'],
      ['maxEntriesPerMessage = 64', 'maxEntriesPerMessage = 1'],
    ],
  },
  {
    name: 'an equal command is no conflict',
    stage: 6,
    rule: 'delete-conflicts',
    replacements: [
      [
        'if (this.termAt(index) === entry.term) continue;',
        'if (JSON.stringify(this.log[index - 1]?.command) === JSON.stringify(entry.command)) continue;',
      ],
    ],
  },
  {
    name: 'only a later term is a conflict',
    stage: 6,
    rule: 'delete-conflicts',
    replacements: [
      [
        'if (this.termAt(index) === entry.term) continue;',
        'if (this.termAt(index) >= entry.term) continue;',
      ],
    ],
  },
  {
    name: 'a deposed leader deletes what it has not committed',
    stage: 6,
    rule: 'delete-only-conflicts',
    replacements: [
      [
        'enterTerm(term: number): void {',
        "enterTerm(term: number): void { if (this.role === 'leader') this.log.length = this.commitIndex;",
      ],
    ],
  },
  {
    name: 'any log gets the vote',
    stage: 7,
    rule: 'election-restriction',
    replacements: [[' || !(isLater || isAsLong)', '']],
  },
  {
    name: 'the longer log wins',
    stage: 7,
    rule: 'election-restriction',
    replacements: [['!(isLater || isAsLong)', 'lastLogIndex < this.log.length']],
  },
  {
    name: 'only the last terms are compared',
    stage: 7,
    rule: 'election-restriction',
    replacements: [['!(isLater || isAsLong)', 'lastLogTerm < this.lastLogTerm()']],
  },
  {
    name: 'a later term or a longer log is enough',
    stage: 7,
    rule: 'election-restriction',
    replacements: [['lastLogTerm === this.lastLogTerm() && ', '']],
  },
  {
    name: 'a candidate needs both the term and the length',
    stage: 7,
    rule: 'vote-for-up-to-date',
    replacements: [
      [
        '!(isLater || isAsLong)',
        '(lastLogTerm < this.lastLogTerm() || lastLogIndex < this.log.length)',
      ],
    ],
  },
  {
    name: 'a refused candidate uses up the vote',
    stage: 7,
    rule: 'refusal-keeps-vote',
    replacements: [
      [
        'const isFree = this.votedFor === null || this.votedFor === candidateId;',
        'const isFree = this.votedFor === null || this.votedFor === candidateId; this.votedFor ??= candidateId;',
      ],
    ],
  },
  {
    name: 'a later term restarts the timer',
    stage: 7,
    rule: 'refusal-keeps-timer',
    replacements: [
      ["if (this.role === 'leader') this.resetElectionTimer();", 'this.resetElectionTimer();'],
    ],
  },
  {
    name: 'terms are compared as texts',
    stage: 7,
    rule: 'vote-for-up-to-date',
    replacements: [
      ['lastLogTerm > this.lastLogTerm()', 'String(lastLogTerm) > String(this.lastLogTerm())'],
    ],
  },
  {
    name: 'one copy on a follower is enough',
    stage: 8,
    rule: 'commit-by-majority',
    replacements: [
      [
        'this.isMajority(followers.length + 1)',
        'followers.length >= Math.min(1, this.wire.peers.length)',
      ],
    ],
  },
  {
    name: 'half of the nodes commit',
    stage: 8,
    rule: 'commit-by-majority',
    replacements: [
      [
        'this.isMajority(followers.length + 1)',
        '2 * (followers.length + 1) >= this.wire.peers.length + 1',
      ],
    ],
  },
  {
    name: 'a leader waits for all followers',
    stage: 8,
    rule: 'advance-commit',
    replacements: [
      ['this.isMajority(followers.length + 1)', 'followers.length === this.wire.peers.length'],
    ],
  },
  {
    name: 'leaderCommit stays 0',
    stage: 8,
    rule: 'advance-commit',
    replacements: [['leaderCommit: this.commitIndex', 'leaderCommit: 0']],
  },
  {
    name: "a success acknowledges the leader's whole log",
    stage: 8,
    rule: 'match-what-was-sent',
    replacements: [
      [
        'this.matchIndex.set(peer, result.matchIndex);',
        'this.matchIndex.set(peer, this.log.length);',
      ],
      ['result.success && result.matchIndex > matchIndex', 'result.success'],
    ],
  },
  {
    name: 'a result of an earlier term counts',
    stage: 8,
    rule: 'count-current-results',
    replacements: [
      [
        "if (this.role !== 'leader' || result.term !== this.currentTerm) return;",
        "if (this.role !== 'leader') return;",
      ],
    ],
  },
  {
    name: 'matchIndex is kept from an earlier term',
    stage: 8,
    rule: 'count-current-results',
    replacements: [
      [
        'this.matchIndex.set(peer, 0);',
        'this.matchIndex.set(peer, this.matchIndex.get(peer) ?? 0);',
      ],
      ['result.success && result.matchIndex > matchIndex', 'result.success'],
      ['!result.success && nextIndex > matchIndex + 1', 'nextIndex > 1'],
    ],
  },
  {
    name: 'an entry of an earlier term is committed by counting',
    stage: 8,
    rule: 'commit-own-term',
    replacements: [['if (this.termAt(index) !== this.currentTerm) return;', '']],
  },
  {
    name: 'the term of the last entry is checked, not that of the committed one',
    stage: 8,
    rule: 'commit-own-term',
    replacements: [
      [
        'if (this.termAt(index) !== this.currentTerm) return;',
        'if (this.lastLogTerm() !== this.currentTerm) return;',
      ],
    ],
  },
  {
    name: 'a follower commits up to the end of its log',
    stage: 8,
    rule: 'follower-commit',
    replacements: [
      [
        'this.commit(Math.min(leaderCommit, matchIndex));',
        'this.commit(Math.min(leaderCommit, this.log.length));',
      ],
    ],
  },
  {
    name: 'a follower takes leaderCommit as it is',
    stage: 8,
    rule: 'follower-commit',
    replacements: [
      ['this.commit(Math.min(leaderCommit, matchIndex));', 'this.commit(leaderCommit);'],
    ],
  },
  {
    name: 'a refused request commits',
    stage: 8,
    rule: 'follower-commit',
    replacements: [
      [
        'if (this.termAt(prevLogIndex) !== prevLogTerm) return { ...result, success: false };',
        'if (this.termAt(prevLogIndex) !== prevLogTerm) this.commit(Math.min(leaderCommit, prevLogIndex, this.log.length)); if (this.termAt(prevLogIndex) !== prevLogTerm) return { ...result, success: false };',
      ],
    ],
  },
  {
    name: 'a follower applies what it appends',
    stage: 8,
    rule: 'follower-commit',
    replacements: [
      ['this.commit(Math.min(leaderCommit, matchIndex));', 'this.commit(matchIndex);'],
    ],
  },
  {
    name: 'a follower applies no cas',
    stage: 8,
    rule: 'follower-commit',
    replacements: [
      [
        'if (command === null) continue;',
        "if (command === null || (command.type === 'cas' && !client)) continue;",
      ],
    ],
  },
];
