/** Mistakes in the election restriction. */

import { after } from '../short-raft.ts';
import type { ClassicMistake } from './mistake.ts';
import { adoptIf, onMessage } from './places.ts';

export const restriction: readonly ClassicMistake[] = [
  {
    name: 'any log gets the vote',
    breaks: 'Grant a vote only if',
    stage: 7,
    rule: 'election-restriction',
    replacements: [[' || !(isLater || isAsLong)', '']],
  },
  {
    name: 'an empty log gets every vote',
    breaks: 'Grant a vote only if',
    stage: 7,
    rule: 'election-restriction',
    replacements: [['isLater || isAsLong', 'isLater || isAsLong || lastLogIndex === 0']],
  },
  {
    name: 'a voter with one entry treats its log as empty',
    breaks: 'Grant a vote only if',
    stage: 7,
    rule: 'election-restriction',
    replacements: [['isLater || isAsLong', 'isLater || isAsLong || this.log.length <= 1']],
  },
  {
    name: 'a deposed leader votes for any log',
    breaks: 'Grant a vote only if',
    stage: 7,
    rule: 'election-restriction',
    replacements: [
      onMessage("this.hasLed = this.role === 'leader';"),
      ['isLater || isAsLong', 'isLater || isAsLong || this.hasLed'],
    ],
  },
  {
    name: 'the terms of the nodes are compared, not those of their last entries',
    breaks: 'Compare the last entries',
    stage: 7,
    rule: 'election-restriction',
    replacements: [['lastLogTerm > this.lastLogTerm()', 'term > this.lastLogTerm()']],
  },
  {
    name: 'the voter compares with its last committed entry',
    breaks: 'Compare the last entries',
    stage: 7,
    rule: 'election-restriction',
    replacements: [['lastLogIndex >= this.log.length', 'lastLogIndex >= this.commitIndex']],
  },
  {
    name: 'the longer log wins',
    breaks: 'the log with the later term is more up to date',
    stage: 7,
    rule: 'election-restriction',
    replacements: [['!(isLater || isAsLong)', 'lastLogIndex < this.log.length']],
  },
  {
    name: 'a later term or a longer log is enough',
    breaks: 'the log with the later term is more up to date',
    stage: 7,
    rule: 'election-restriction',
    replacements: [['lastLogTerm === this.lastLogTerm() && ', '']],
  },
  {
    name: 'a candidate needs both the term and the length',
    breaks: 'even if it is shorter',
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
    name: 'terms are compared as strings',
    breaks: 'the log with the later term is more up to date',
    stage: 7,
    rule: 'vote-for-up-to-date',
    replacements: [
      ['lastLogTerm > this.lastLogTerm()', 'String(lastLogTerm) > String(this.lastLogTerm())'],
    ],
  },
  {
    name: 'only the last terms are compared',
    breaks: 'If their terms are equal, the longer log is',
    stage: 7,
    rule: 'election-restriction',
    replacements: [['!(isLater || isAsLong)', 'lastLogTerm < this.lastLogTerm()']],
  },
  {
    name: 'a log that is one entry shorter gets the vote',
    breaks: 'the longer log is',
    stage: 7,
    rule: 'election-restriction',
    replacements: [['lastLogIndex >= this.log.length', 'lastLogIndex >= this.log.length - 1']],
  },
  {
    name: 'indexes are compared as strings',
    breaks: 'the longer log is',
    stage: 7,
    rule: 'vote-for-up-to-date',
    replacements: [
      ['lastLogIndex >= this.log.length', 'String(lastLogIndex) >= String(this.log.length)'],
    ],
  },
  {
    name: 'a longer log of the same term gets no vote',
    breaks: 'the longer log is',
    stage: 7,
    rule: 'vote-for-up-to-date',
    replacements: [['lastLogIndex >= this.log.length', 'lastLogIndex === this.log.length']],
  },
  {
    name: 'an equal log gets no vote',
    breaks: 'A candidate with an equal log gets the vote',
    stage: 2,
    rule: 'grant-vote',
    replacements: [['lastLogIndex >= this.log.length', 'lastLogIndex > this.log.length']],
  },
  {
    name: 'the term of a refused candidate is not adopted',
    breaks: 'Adopt its term anyway',
    stage: 7,
    rule: 'adopt-higher-term',
    replacements: [
      adoptIf('body.term > this.currentTerm && !(body.lastLogTerm < this.lastLogTerm())'),
    ],
  },
  {
    name: 'a refused candidate uses up the vote',
    breaks: 'You can still vote for another candidate in that term',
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
    name: 'a later term resets the timer',
    breaks: 'Your election timer keeps running',
    stage: 7,
    rule: 'refusal-keeps-timer',
    replacements: [
      ["if (this.role === 'leader') this.resetElectionTimer();", 'this.resetElectionTimer();'],
    ],
  },
  {
    name: 'lastLogTerm is the term before the election',
    breaks: 'and the term of that entry',
    stage: 5,
    rule: 'advertise-last-entry',
    replacements: [
      ['lastLogTerm: this.lastLogTerm(),', 'lastLogTerm: this.log.length && this.currentTerm - 1,'],
    ],
  },
  {
    name: 'lastLogIndex does not fall when entries are deleted',
    breaks: 'the index of your current last entry',
    stage: 6,
    rule: 'advertise-last-entry',
    replacements: [
      after('this.log.push(entry);', 'this.longest = Math.max(this.longest ?? 0, index);'),
      [
        'lastLogIndex: this.log.length,',
        'lastLogIndex: Math.max(this.longest ?? 0, this.log.length),',
      ],
    ],
  },
  {
    name: 'lastLogTerm does not fall when entries are deleted',
    breaks: 'the index of your current last entry',
    stage: 6,
    rule: 'advertise-last-entry',
    replacements: [
      after('this.log.push(entry);', 'this.latest = Math.max(this.latest ?? 0, entry.term);'),
      [
        'lastLogTerm: this.lastLogTerm(),',
        'lastLogTerm: Math.max(this.latest ?? 0, this.lastLogTerm()),',
      ],
    ],
  },
];
