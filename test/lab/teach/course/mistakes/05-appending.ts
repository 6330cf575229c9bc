/** Mistakes in appending entries. */

import { before } from '../short-raft.ts';
import type { ClassicMistake } from './mistake.ts';
import { onCommand, onMessage, onSuccessSet, onTick, refuseIf } from './places.ts';

const addedUp = 'Math.min(nextIndex - 1 + request.count, this.log.length)';

export const appending: readonly ClassicMistake[] = [
  {
    name: 'a follower keeps no terms with its entries',
    breaks: 'Keep a log of entries {term, command}',
    stage: 5,
    rule: 'store-entries',
    replacements: [['this.log.push(entry);', 'this.log.push({ command: entry.command });']],
  },
  {
    name: 'lastLogIndex counts from 0',
    breaks: 'The first has index 1',
    stage: 5,
    rule: 'advertise-last-entry',
    replacements: [
      ['lastLogIndex: this.log.length,', 'lastLogIndex: Math.max(0, this.log.length - 1),'],
    ],
  },
  {
    name: 'only an empty log has index 0',
    breaks: 'matches in every log',
    stage: 5,
    rule: 'accept-leader',
    replacements: [['index === 0 ? 0', 'index === 0 && this.log.length === 0 ? 0']],
  },
  {
    name: 'a leader appends with the term of its last entry',
    breaks: 'as an entry of your term',
    stage: 5,
    rule: 'replicate-commands',
    replacements: [
      [
        'this.log.push({ term: this.currentTerm, command });',
        'this.log.push({ term: this.lastLogTerm() || this.currentTerm, command });',
      ],
    ],
  },
  {
    name: 'a leader drops a command that equals its last one',
    breaks: 'Append each write and cas',
    stage: 9,
    rule: 'serve-forwarded',
    replacements: [
      onCommand(
        'const text = (it) => JSON.stringify({ ...it, msg_id: 0 }); if (this.commitIndex < this.log.length && text(this.log.at(-1).command) === text(command)) return;',
      ),
    ],
  },
  {
    name: 'a leader sends commands without their last fields',
    breaks: 'command is the body of the request',
    stage: 5,
    rule: 'replicate-commands',
    replacements: [
      [
        'prevLogIndex + maxEntriesPerMessage),',
        "prevLogIndex + maxEntriesPerMessage).map(({ term, command }) => ({ term, command: command?.type === 'cas' ? { ...command, to: command.from } : command })),",
      ],
    ],
  },
  {
    name: 'nextIndex begins one too high',
    breaks: 'initially your last index + 1',
    stage: 3,
    rule: 'indexes-begin-at-1',
    replacements: [
      [
        'this.nextIndex.set(peer, this.log.length + 1);',
        'this.nextIndex.set(peer, this.log.length + 2);',
      ],
    ],
  },
  {
    name: 'all followers share one nextIndex',
    breaks: 'Keep a nextIndex for each follower',
    stage: 5,
    rule: 'resend-lost-entries',
    replacements: [
      [
        'this.nextIndex.set(peer, result.matchIndex + 1);',
        'for (const it of this.wire.peers) { this.nextIndex.set(it, result.matchIndex + 1); this.floor = result.matchIndex + 1; }',
      ],
      ['nextIndex > matchIndex + 1', 'nextIndex > (this.floor ?? 1)'],
    ],
  },
  {
    name: 'heartbeats carry no entries',
    breaks: 'including a heartbeat, carries some or all of the entries',
    stage: 5,
    rule: 'resend-lost-entries',
    replacements: [
      onTick('this.isTick = true;'),
      onMessage('this.isTick = false;'),
      ['entries: this.log.slice(', 'entries: this.isTick ? [] : this.log.slice('],
    ],
  },
  {
    name: 'the entries of a request begin one too early',
    breaks: 'carries some or all of the entries starting at that index',
    stage: 5,
    rule: 'describe-own-log',
    replacements: [
      ['this.log.slice(prevLogIndex,', 'this.log.slice(Math.max(0, prevLogIndex - 1),'],
    ],
  },
  {
    name: 'prevLogTerm is the current term',
    breaks: 'identify the entry just before',
    stage: 5,
    rule: 'describe-own-log',
    replacements: [['this.termAt(prevLogIndex) ?? 0', 'prevLogIndex === 0 ? 0 : this.currentTerm']],
  },
  {
    name: 'prevLogTerm is 0 for the first entry, too',
    breaks: 'identify the entry just before',
    stage: 5,
    rule: 'describe-own-log',
    replacements: [
      ['this.termAt(prevLogIndex) ?? 0', 'prevLogIndex > 1 ? this.termAt(prevLogIndex) : 0'],
    ],
  },
  {
    name: 'prevLogTerm is the term of the last entry',
    breaks: 'identify the entry just before',
    stage: 5,
    rule: 'describe-own-log',
    replacements: [['this.termAt(prevLogIndex) ?? 0', 'prevLogIndex && this.lastLogTerm()']],
  },
  {
    name: 'nextIndex does not move',
    breaks: 'advance its nextIndex past the entries',
    stage: 5,
    rule: 'rest-when-idle',
    replacements: [
      ['this.nextIndex.set(peer, result.matchIndex + 1);', ''],
      ['maxEntriesPerMessage = 64', 'maxEntriesPerMessage = 1'],
    ],
  },
  {
    name: 'a successful response is attributed to the latest request',
    breaks: 'remember each request by its msg_id',
    stage: 5,
    rule: 'resend-lost-entries',
    replacements: [
      before('    this.wire.send<AppendEntries>(', '(this.sent ??= {})[peer] = this.log.length;'),
      before('    const matchIndex = this.matchIndex.get', 'result.matchIndex = this.sent[peer];'),
    ],
  },
  {
    name: 'a successful response adds its entries to nextIndex',
    breaks: 'Do not increment nextIndex',
    stage: 5,
    rule: 'move-behind-request',
    replacements: onSuccessSet('nextIndex + request.count', 'result.matchIndex'),
  },
  {
    name: 'a successful response adds its entries to nextIndex, up to the end of the log',
    breaks: 'Do not increment nextIndex',
    stage: 5,
    rule: 'move-behind-request',
    replacements: onSuccessSet(`${addedUp} + 1`, addedUp),
  },
  {
    name: 'entries are sent only once',
    breaks: 'Resend entries until',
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
    name: 'the last entry is sent with every heartbeat',
    breaks: 'has your whole log gets only heartbeats',
    stage: 5,
    rule: 'rest-when-idle',
    replacements: [
      [
        'this.nextIndex.set(peer, result.matchIndex + 1);',
        'this.nextIndex.set(peer, result.matchIndex);',
      ],
    ],
  },
  {
    name: 'every successful response gets a new request',
    breaks: 'Do not send a new request',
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
    name: 'only the length of the log is checked',
    breaks: 'has an entry of prevLogTerm at prevLogIndex',
    stage: 5,
    rule: 'consistency-check',
    replacements: [refuseIf('prevLogIndex > this.log.length')],
  },
  {
    name: 'terms are compared only after index 1',
    breaks: 'has an entry of prevLogTerm at prevLogIndex',
    stage: 5,
    rule: 'consistency-check',
    replacements: [
      refuseIf(
        'prevLogIndex > this.log.length || (prevLogIndex > 1 && this.termAt(prevLogIndex) !== prevLogTerm)',
      ),
    ],
  },
  {
    name: 'only an earlier term fails the check',
    breaks: 'has an entry of prevLogTerm at prevLogIndex',
    stage: 5,
    rule: 'consistency-check',
    replacements: [refuseIf('!(this.termAt(prevLogIndex) >= prevLogTerm)')],
  },
  {
    name: 'only a later term fails the check',
    breaks: 'has an entry of prevLogTerm at prevLogIndex',
    stage: 5,
    rule: 'consistency-check',
    replacements: [refuseIf('!(this.termAt(prevLogIndex) <= prevLogTerm)')],
  },
  {
    name: 'an empty log passes every check',
    breaks: 'has an entry of prevLogTerm at prevLogIndex',
    stage: 5,
    rule: 'consistency-check',
    replacements: [refuseIf('this.log.length > 0 && this.termAt(prevLogIndex) !== prevLogTerm')],
  },
  {
    name: 'the last entry stands in for one beyond the end',
    breaks: 'has an entry of prevLogTerm at prevLogIndex',
    stage: 5,
    rule: 'consistency-check',
    replacements: [
      refuseIf('this.termAt(Math.min(prevLogIndex, this.log.length)) !== prevLogTerm'),
    ],
  },
  {
    name: 'the check looks at the last entry of the log',
    breaks: 'has an entry of prevLogTerm at prevLogIndex',
    stage: 5,
    rule: 'store-entries',
    replacements: [
      refuseIf(
        'prevLogIndex > this.log.length || (prevLogIndex > 0 && this.lastLogTerm() !== prevLogTerm)',
      ),
    ],
  },
  {
    name: 'only the first request of a leader is checked',
    breaks: 'Refuse a request unless',
    stage: 5,
    rule: 'consistency-check',
    replacements: [
      refuseIf('this.checkedIn !== term && this.termAt(prevLogIndex) !== prevLogTerm'),
      before('    for (const [offset, entry]', 'this.checkedIn = term;'),
    ],
  },
  {
    name: 'heartbeats are not checked',
    breaks: 'Check heartbeats, too',
    stage: 5,
    rule: 'consistency-check',
    replacements: [refuseIf('entries.length > 0 && this.termAt(prevLogIndex) !== prevLogTerm')],
  },
  {
    name: 'only a matching request resets the timer',
    breaks: 'still comes from the leader, and resets your timer',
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
    name: 'only the first entry of a request is stored',
    breaks: 'append the entries that you do not have yet',
    stage: 5,
    rule: 'store-entries',
    replacements: [['of entries.entries()', 'of entries.slice(0, 1).entries()']],
  },
  {
    name: 'entries are appended wherever the log ends',
    breaks: 'append the entries that you do not have yet',
    stage: 5,
    rule: 'store-once',
    replacements: [
      ['if (this.termAt(index) === entry.term) continue;', ''],
      ['this.log.length = index - 1;', ''],
    ],
  },
  {
    name: 'a request that begins with a known entry is skipped',
    breaks: 'append the entries that you do not have yet',
    stage: 5,
    rule: 'store-entries',
    replacements: [['=== entry.term) continue;', '=== entry.term) break;']],
  },
  {
    name: 'a follower stores at most 10 entries of a request',
    breaks: 'append the entries that you do not have yet',
    stage: 5,
    rule: 'store-entries',
    replacements: [['of entries.entries()', 'of entries.slice(0, 10).entries()']],
  },
  {
    name: 'a request without new entries is refused',
    breaks: 'and report success',
    stage: 5,
    rule: 'store-entries',
    replacements: [
      before(
        '    for (const [offset, entry]',
        'if (entries.length > 0 && this.termAt(prevLogIndex + entries.length) === entries.at(-1).term) return { ...result, success: false };',
      ),
    ],
  },
  {
    name: "entries get the request's term",
    breaks: 'Keep each with its own term',
    stage: 5,
    rule: 'store-entries',
    replacements: [['this.log.push(entry);', 'this.log.push({ ...entry, term });']],
  },
  {
    name: 'a follower stores no no-ops',
    breaks: 'Its command may be null',
    stage: 5,
    rule: 'store-entries',
    replacements: [['this.log.push(entry);', 'if (entry.command !== null) this.log.push(entry);']],
  },
  {
    name: 'lastLogTerm is the current term',
    breaks: 'send the index and term of your last entry',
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
    breaks: 'send the index and term of your last entry',
    stage: 5,
    rule: 'advertise-last-entry',
    replacements: [['lastLogIndex: this.log.length,', 'lastLogIndex: this.commitIndex,']],
  },
];
