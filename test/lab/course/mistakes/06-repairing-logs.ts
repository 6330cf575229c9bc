/** Mistakes in repairing logs. */

import { after, before, type Replacement } from '../short-raft.ts';
import type { ClassicMistake } from './mistake.ts';
import { onNewTerm, onStart, onVictory } from './places.ts';

/** Correct: the leader remembers its requests by `msg_id`. */
const byMsgId: readonly Replacement[] = [
  onStart('this.requests = new Map();'),
  ['this.wire.send<AppendEntries>(', 'const id = this.wire.send<AppendEntries>('],
  after(
    'leaderCommit: this.commitIndex,\n    });',
    'this.requests.set(id, { term: this.currentTerm, prevLogIndex, count: Math.min(this.log.length - prevLogIndex, maxEntriesPerMessage) });',
  ),
  before(
    '    const matchIndex = this.matchIndex.get',
    'const request = this.requests.get(result.in_reply_to); if (request?.term !== this.currentTerm) return; result.matchIndex = request.prevLogIndex + request.count;',
  ),
];

export const repairing: readonly ClassicMistake[] = [
  {
    name: 'an equal command is no conflict',
    breaks: 'the same index and another term',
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
    breaks: 'the same index and another term',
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
    name: 'only the first entry of a request can conflict',
    breaks: 'the same index and another term',
    stage: 6,
    rule: 'delete-conflicts',
    replacements: [
      [
        'this.termAt(index) === entry.term',
        'this.termAt(index) === entry.term || (offset > 0 && index <= this.log.length)',
      ],
    ],
  },
  {
    name: 'the first entry of the log never conflicts',
    breaks: 'the same index and another term',
    stage: 6,
    rule: 'delete-conflicts',
    replacements: [
      [
        'this.termAt(index) === entry.term',
        'this.termAt(index) === entry.term || (index === 1 && this.log.length > 0)',
      ],
    ],
  },
  {
    name: 'the last entry of the log never conflicts',
    breaks: 'the same index and another term',
    stage: 6,
    rule: 'delete-conflicts',
    replacements: [
      [
        'this.termAt(index) === entry.term',
        'this.termAt(index) === entry.term || index === this.log.length',
      ],
    ],
  },
  {
    name: 'a conflicting entry is kept',
    breaks: 'Delete it and all that follow',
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
    breaks: 'Delete it and all that follow',
    stage: 6,
    rule: 'delete-conflicts',
    replacements: [
      ['this.log.length = index - 1;', ''],
      ['this.log.push(entry);', 'this.log[index - 1] = entry;'],
    ],
  },
  {
    name: 'a conflict deletes, and appends nothing',
    breaks: 'then append the rest of the request',
    stage: 6,
    rule: 'delete-conflicts',
    replacements: [
      before(
        '      // 3. Delete a conflicting',
        'if (index <= this.log.length) { this.log.length = index - 1; break; }',
      ),
    ],
  },
  {
    name: 'the log is cut at prevLogIndex',
    breaks: 'Delete nothing without a conflict',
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
    name: 'the log is cut behind the entries of a request',
    breaks: 'Delete nothing without a conflict',
    stage: 6,
    rule: 'delete-only-conflicts',
    replacements: [
      before(
        '    if (entries.length > 0) this.wire.save',
        'if (entries.length > 0) this.log.length = prevLogIndex + entries.length;',
      ),
    ],
  },
  {
    name: 'a request from index 1 replaces the log',
    breaks: 'Delete nothing without a conflict',
    stage: 6,
    rule: 'delete-only-conflicts',
    replacements: [
      before(
        '    for (const [offset, entry]',
        'if (prevLogIndex === 0 && entries.length > 0) this.log = [];',
      ),
    ],
  },
  {
    name: 'a heartbeat cuts the log',
    breaks: 'A heartbeat that you accept deletes nothing',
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
    name: 'a deposed leader deletes what it has not committed',
    breaks: 'or a change of role',
    stage: 6,
    rule: 'delete-only-conflicts',
    replacements: [onNewTerm("if (this.role === 'leader') this.log.length = this.commitIndex;")],
  },
  {
    name: 'a request beyond the end deletes the last entry',
    breaks: 'neither does a request that comes too early',
    stage: 5,
    rule: 'store-entries',
    replacements: [
      before('    // 2. Refuse unless', 'if (prevLogIndex > this.log.length + 1) this.log.pop();'),
    ],
  },
  {
    name: 'the entries of a deposed leader are stored',
    breaks: 'Refuse one of an earlier term',
    stage: 6,
    rule: 'refuse-stale-leader',
    replacements: [
      [
        'term < this.currentTerm) return { ...result, success',
        'term < this.currentTerm && entries.length === 0) return { ...result, success',
      ],
    ],
  },
  {
    name: "matchIndex is the length of the follower's log",
    breaks: 'even if your log goes on',
    stage: 6,
    rule: 'honest-match-index',
    replacements: [
      ['success: true, matchIndex };', 'success: true, matchIndex: this.log.length };'],
    ],
  },
  {
    name: 'a refusal changes nothing',
    breaks: 'lower its nextIndex',
    stage: 6,
    rule: 'back-up',
    replacements: [['!result.success && nextIndex > matchIndex + 1', 'false']],
  },
  {
    name: 'nextIndex never reaches 1',
    breaks: 'lower its nextIndex',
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
    breaks: 'never below 1',
    stage: 6,
    rule: 'back-up',
    replacements: [['!result.success && nextIndex > matchIndex + 1', '!result.success']],
  },
  {
    name: 'nextIndex stops at the commit index',
    breaks: 'lower its nextIndex',
    stage: 6,
    rule: 'back-up',
    replacements: [
      ['nextIndex > matchIndex + 1', 'nextIndex > Math.max(matchIndex, this.commitIndex) + 1'],
    ],
  },
  {
    name: 'a leader steps back at most 10 entries',
    breaks: 'lower its nextIndex',
    stage: 6,
    rule: 'back-up',
    replacements: [
      ['nextIndex > matchIndex + 1', 'nextIndex > Math.max(matchIndex + 1, this.log.length - 10)'],
    ],
  },
  {
    name: 'a success moves nextIndex on by the number of entries, also when it comes twice',
    breaks: 'Results may come late or twice',
    stage: 5,
    rule: 'describe-own-log',
    replacements: [
      ...byMsgId,
      ['result.success && result.matchIndex > matchIndex', 'result.success'],
      [
        'this.nextIndex.set(peer, result.matchIndex + 1);',
        'this.nextIndex.set(peer, nextIndex + request.count);',
      ],
    ],
  },
  {
    name: 'a late refusal lowers nextIndex, and only news raises it',
    breaks: 'Every success sets nextIndex',
    stage: 6,
    rule: 'survive-late-results',
    replacements: [
      ['nextIndex > matchIndex + 1', 'nextIndex > 1'],
      ['maxEntriesPerMessage = 64', 'maxEntriesPerMessage = 1'],
    ],
  },
  {
    name: 'a result of an earlier term counts',
    breaks: 'Ignore a result of an earlier term',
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
    name: 'nextIndex is kept from an earlier term',
    breaks: 'set every nextIndex again',
    stage: 6,
    rule: 'describe-own-log',
    replacements: [
      [
        'this.nextIndex.set(peer, this.log.length + 1);',
        'if (!this.nextIndex.has(peer)) this.nextIndex.set(peer, this.log.length + 1);',
      ],
    ],
  },
  {
    name: 'a new leader deletes what it has not committed',
    breaks: 'Never delete or change an entry of your own log',
    stage: 5,
    rule: 'describe-own-log',
    replacements: [onVictory('this.log.length = this.commitIndex;')],
  },
  {
    name: 'a leader sends old entries with its own term',
    breaks: 'Send old entries with the terms that they have',
    stage: 6,
    rule: 'leader-append-only',
    replacements: [
      [
        'prevLogIndex + maxEntriesPerMessage),',
        'prevLogIndex + maxEntriesPerMessage).map((entry) => ({ ...entry, term: this.currentTerm })),',
      ],
    ],
  },
];
