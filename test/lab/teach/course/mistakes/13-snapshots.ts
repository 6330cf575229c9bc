/** Mistakes in snapshots. */

import { chunkByChunk, inOrder, withSnapshots } from '../extras.ts';
import { after } from '../short-raft.ts';
import type { ClassicMistake } from './mistake.ts';
import { adoptIf, onTick, refuseIf } from './places.ts';

/** Code that makes the snapshot alias the live key-value map instead of holding a copy. */
const shareTheMap = "Object.defineProperty(this.snapshot, 'data', { get: () => [...this.store] });";

export const snapshots: readonly ClassicMistake[] = [
  {
    name: 'compact is ignored',
    breaks: 'When disk sends compact, take a snapshot',
    stage: 13,
    rule: 'take-snapshot',
    replacements: [...withSnapshots, ['return this.compact();', 'return;']],
  },
  {
    name: 'a snapshot ends at the last entry, not the last applied one',
    breaks: 'the last entry that you applied',
    stage: 13,
    rule: 'take-snapshot',
    replacements: [
      ...withSnapshots,
      ['const index = this.lastApplied;', 'const index = this.log.length;'],
    ],
  },
  {
    name: 'a snapshot has the current term',
    breaks: 'the index and term of the last entry that you applied',
    stage: 13,
    rule: 'take-snapshot',
    replacements: [
      ...withSnapshots,
      ['term: this.termAt(index), data', 'term: this.currentTerm, data'],
    ],
  },
  {
    name: 'a snapshot has the term of the last entry',
    breaks: 'the index and term of the last entry that you applied',
    stage: 13,
    rule: 'take-snapshot',
    replacements: [
      ...withSnapshots,
      ['term: this.termAt(index), data', 'term: this.lastLogTerm(), data'],
    ],
  },
  {
    name: 'only a leader compacts',
    breaks: 'When disk sends compact, take a snapshot',
    stage: 13,
    rule: 'take-snapshot',
    replacements: [...withSnapshots, after('compact() {', "if (this.role !== 'leader') return;")],
  },
  {
    name: 'only the first compact takes a snapshot',
    breaks: 'When disk sends compact, take a snapshot',
    stage: 13,
    rule: 'take-snapshot',
    replacements: [...withSnapshots, after('compact() {', 'if (this.snapshot.index > 0) return;')],
  },
  {
    name: 'a compact without new entries takes a snapshot of term 0',
    breaks: 'the index and term of the last entry that you applied',
    stage: 13,
    rule: 'take-snapshot',
    replacements: [
      ...withSnapshots,
      ['term: this.termAt(index), data', 'term: this.log.entryAt(index)?.term ?? 0, data'],
    ],
  },
  {
    name: 'a node takes snapshots by itself',
    breaks: 'Do not take snapshots at other times',
    stage: 5,
    rule: 'take-snapshot',
    replacements: [
      ...withSnapshots,
      onTick('if (this.lastApplied > this.snapshot.index) this.compact();'),
    ],
  },
  {
    name: 'a compaction deletes the entries after the snapshot, too',
    breaks: 'Delete all entries that it covers',
    stage: 13,
    rule: 'indexes-go-on',
    replacements: [...withSnapshots, ['this.log.slice(index));', '[]);']],
  },
  {
    name: 'a compaction keeps the last entry that it covers',
    breaks: 'Delete all entries that it covers',
    stage: 13,
    rule: 'indexes-go-on',
    replacements: [
      ...withSnapshots,
      ['this.log.slice(index));', 'this.log.slice(Math.max(this.log.offset, index - 1)));'],
    ],
  },
  {
    name: 'a second compaction truncates by absolute index',
    breaks: 'Delete all entries that it covers',
    stage: 13,
    rule: 'indexes-go-on',
    replacements: [
      ...withSnapshots,
      ['this.log.slice(index));', 'this.log.entries.slice(index));'],
    ],
  },
  {
    name: 'a snapshot leaves out values that are null',
    breaks: 'has every key and value as the map has it',
    stage: 13,
    rule: 'keep-keys-and-values',
    replacements: [
      ...withSnapshots,
      ['data: [...this.store] }', 'data: [...this.store].filter(([, value]) => value !== null) }'],
    ],
  },
  {
    name: 'keys 1 and "1" merge in a snapshot',
    breaks: 'stay two keys',
    stage: 13,
    rule: 'keep-keys-and-values',
    replacements: [
      ...withSnapshots,
      [
        'data: [...this.store] }',
        `data: [...this.store].map(([key, value]) => [key.replace(/^"([0-9]+)"$/, '$1'), value]) }`,
      ],
    ],
  },
  {
    name: 'a snapshot that was taken shares the map',
    breaks: 'must not change the snapshot',
    stage: 13,
    rule: 'copy-the-map',
    replacements: [
      ...withSnapshots,
      ['this.log.slice(index));', `this.log.slice(index)); ${shareTheMap}`],
    ],
  },
  {
    name: 'a leader sends its live map with the index of its snapshot',
    breaks: 'must not change the snapshot',
    stage: 13,
    rule: 'copy-the-map',
    replacements: [...withSnapshots, ['offset: 0, data,', 'offset: 0, data: [...this.store],']],
  },
  {
    name: 'a restored snapshot shares the map',
    breaks: 'when you install one, and after a restart',
    stage: 13,
    rule: 'copy-the-map',
    replacements: [...withSnapshots, ['// restarted', shareTheMap]],
  },
  {
    name: 'an installed snapshot shares the map',
    breaks: 'when you install one, and after a restart',
    stage: 13,
    rule: 'copy-the-map',
    replacements: [...withSnapshots, ['// installed', shareTheMap]],
  },
  {
    name: 'lastLogIndex is the length of the compacted log',
    breaks: 'Compaction does not change log indexes',
    stage: 13,
    rule: 'indexes-go-on',
    replacements: [
      ...withSnapshots,
      ['lastLogIndex: this.log.length,', 'lastLogIndex: this.log.entries.length,'],
    ],
  },
  {
    name: 'a client waits at its position in the compacted log',
    breaks: 'Compaction does not change log indexes',
    stage: 13,
    rule: 'indexes-go-on',
    replacements: [
      ...withSnapshots,
      ['this.waiting.set(this.log.length,', 'this.waiting.set(this.log.entries.length,'],
    ],
  },
  {
    name: 'a conflict truncates the compacted log by absolute index',
    breaks: 'Compaction does not change log indexes',
    stage: 13,
    rule: 'indexes-go-on',
    replacements: [
      ...withSnapshots,
      ['this.log.length = index - 1;', 'this.log.entries.splice(index - 1);'],
    ],
  },
  {
    name: 'a leader picks entries by absolute index',
    breaks: 'Compaction does not change log indexes',
    stage: 13,
    rule: 'indexes-go-on',
    replacements: [
      ...withSnapshots,
      ['entries: this.log.slice(', 'entries: this.log.entries.slice('],
    ],
  },
  {
    name: 'a node applies by absolute index',
    breaks: 'Compaction does not change log indexes',
    stage: 13,
    rule: 'indexes-go-on',
    replacements: [
      ...withSnapshots,
      ['this.log.slice(this.lastApplied,', 'this.log.entries.slice(this.lastApplied,'],
    ],
  },
  {
    name: 'a follower commits no further than the length of the compacted log',
    breaks: 'Compaction does not change log indexes',
    stage: 13,
    rule: 'take-snapshot',
    replacements: [
      ...withSnapshots,
      [
        'Math.min(leaderCommit, matchIndex)',
        'Math.min(leaderCommit, matchIndex, this.log.entries.length)',
      ],
    ],
  },
  {
    name: 'the vote compares with the length of the compacted log',
    breaks: 'and in elections',
    stage: 13,
    rule: 'indexes-go-on',
    replacements: [
      ...withSnapshots,
      ['lastLogIndex >= this.log.length', 'lastLogIndex >= this.log.entries.length'],
    ],
  },
  {
    name: 'the last term of an empty compacted log is 0',
    breaks: 'and in elections',
    stage: 13,
    rule: 'indexes-go-on',
    replacements: [...withSnapshots, ['?.term ?? this.snapshot.term', '?.term ?? 0']],
  },
  {
    name: 'the vote compares with term 0 when the compacted log is empty',
    breaks: 'and in elections',
    stage: 13,
    rule: 'indexes-go-on',
    replacements: [
      ...withSnapshots,
      ['lastLogTerm > this.lastLogTerm()', 'lastLogTerm > (this.log.entries.at(-1)?.term ?? 0)'],
    ],
  },
  {
    name: 'prevLogTerm is 0 at the end of the snapshot',
    breaks: 'in prevLogTerm, in the check',
    stage: 13,
    rule: 'indexes-go-on',
    replacements: [
      ...withSnapshots,
      ['this.termAt(prevLogIndex) ?? 0', 'this.log.entryAt(prevLogIndex)?.term ?? 0'],
    ],
  },
  {
    name: 'a request that begins at the end of the snapshot is refused',
    breaks: 'in the check of an AppendEntries',
    stage: 13,
    rule: 'take-snapshot',
    replacements: [
      ...withSnapshots,
      refuseIf('prevLogIndex > 0 && this.log.entryAt(prevLogIndex)?.term !== prevLogTerm'),
    ],
  },
  {
    name: 'an installed snapshot has the term of its sender',
    breaks: 'stand in for the last deleted entry',
    stage: 13,
    rule: 'install-snapshot',
    replacements: [...withSnapshots, ['term: lastIncludedTerm, data }', 'term, data }']],
  },
  {
    name: 'a request that begins inside the snapshot crashes the node',
    breaks: 'may begin before the end of your snapshot',
    stage: 13,
    rule: 'keep-running',
    replacements: [...withSnapshots, ['if (index <= this.snapshot.index) continue;', '']],
  },
  {
    name: 'entries inside the snapshot are appended after it',
    breaks: 'Skip them',
    stage: 13,
    rule: 'keep-later-entries',
    replacements: [
      ...withSnapshots,
      [
        'if (index <= this.snapshot.index) continue;',
        'if (index <= this.snapshot.index) { this.log.push(entry); continue; }',
      ],
    ],
  },
  {
    name: 'a request that begins inside the snapshot is acknowledged, and not stored',
    breaks: 'and handle the others as usual',
    stage: 13,
    rule: 'keep-later-entries',
    replacements: [
      ...withSnapshots,
      ['if (index <= this.snapshot.index) continue;', 'if (index <= this.snapshot.index) break;'],
    ],
  },
  {
    name: 'a snapshot is saved without the compacted log',
    breaks: 'Save the snapshot and the compacted log',
    stage: 13,
    rule: 'save-snapshot',
    replacements: [...withSnapshots, ['{ snapshot, log: this.log }', '{ snapshot }']],
  },
  {
    name: 'the snapshot is saved before the compacted log',
    breaks: 'the compacted log in one message',
    stage: 13,
    rule: 'save-snapshot',
    replacements: [
      ...withSnapshots,
      [
        'this.wire.save({ snapshot, log: this.log });',
        'this.wire.save({ snapshot }); this.wire.save({ log: this.log });',
      ],
    ],
  },
  {
    name: 'the compacted log is saved before the snapshot',
    breaks: 'the compacted log in one message',
    stage: 13,
    rule: 'save-snapshot',
    replacements: [
      ...withSnapshots,
      [
        'this.wire.save({ snapshot, log: this.log });',
        'this.wire.save({ log: this.log }); this.wire.save({ snapshot });',
      ],
    ],
  },
  {
    name: 'a restart begins with an empty map',
    breaks: 'After a restart, the map, commitIndex and lastApplied',
    stage: 13,
    rule: 'save-snapshot',
    replacements: [...withSnapshots, ['// restarted', 'this.store.clear();']],
  },
  {
    name: 'lastApplied begins at 0 after a restart',
    breaks: 'After a restart, the map, commitIndex and lastApplied',
    stage: 13,
    rule: 'save-snapshot',
    replacements: [...withSnapshots, ['// restarted', 'this.lastApplied = 0;']],
  },
  {
    name: 'commitIndex begins at 0 after a restart',
    breaks: 'After a restart, the map, commitIndex and lastApplied',
    stage: 13,
    rule: 'ignore-late-snapshot',
    replacements: [...withSnapshots, ['// restarted', 'this.commitIndex = 0;']],
  },
  {
    name: 'lastIncludedTerm is the current term',
    breaks: 'As leader, send InstallSnapshot',
    stage: 13,
    rule: 'take-snapshot',
    replacements: [
      ...withSnapshots,
      ['lastIncludedTerm: term,', 'lastIncludedTerm: this.currentTerm,'],
    ],
  },
  {
    name: 'a leader never sends its snapshot',
    breaks: 'to a follower that needs a deleted entry',
    stage: 13,
    rule: 'send-snapshot',
    replacements: [...withSnapshots, ['return this.sendSnapshot(peer);', 'return;']],
  },
  {
    name: 'a follower that needs only the last deleted entry gets no snapshot',
    breaks: 'to a follower that needs a deleted entry',
    stage: 13,
    rule: 'indexes-go-on',
    replacements: [
      ...withSnapshots,
      [
        'prevLogIndex < this.snapshot.index) return this.send',
        'prevLogIndex < this.snapshot.index - 1) return this.send',
      ],
    ],
  },
  {
    name: 'the only message of a snapshot is not marked as done',
    breaks: 'with offset: 0 and done: true',
    stage: 13,
    rule: 'send-snapshot',
    replacements: [...withSnapshots, ['done: true', 'done: false']],
  },
  {
    name: 'a snapshot is sent once',
    breaks: 'Send it again if no response arrives',
    stage: 13,
    rule: 'send-snapshot',
    replacements: [
      ...withSnapshots,
      after(
        '  sendSnapshot(peer) {',
        'if (this[peer] === this.currentTerm) return; this[peer] = this.currentTerm;',
      ),
    ],
  },
  {
    name: 'the response to a snapshot of an earlier term counts',
    breaks: 'Ignore a response to a request of an earlier term',
    stage: 13,
    rule: 'send-snapshot',
    replacements: [...withSnapshots, ['request?.term !== this.currentTerm', '!request']],
  },
  {
    name: 'a candidate that has led keeps sending after the response to an old snapshot',
    breaks: 'Ignore a response to a request of an earlier term',
    stage: 13,
    rule: 'ignore-old-results',
    replacements: [
      ...withSnapshots,
      after(
        'const request = this.sentSnapshots.get(result.in_reply_to);',
        "if (this.role === 'candidate' && result.term === this.currentTerm) this.sendAppendEntries(peer);",
      ),
    ],
  },
  {
    name: 'a follower that has the last deleted entry gets the snapshot again',
    breaks: 'continue with the entries after the snapshot',
    stage: 13,
    rule: 'send-snapshot',
    replacements: [
      ...withSnapshots,
      [
        'prevLogIndex < this.snapshot.index) return this.send',
        'prevLogIndex <= this.snapshot.index && this.snapshot.index > 0) return this.send',
      ],
    ],
  },
  {
    name: 'the response to a snapshot is ignored',
    breaks: 'continue with the entries after the snapshot',
    stage: 13,
    rule: 'send-snapshot',
    replacements: [
      ...withSnapshots,
      ['return this.onInstallSnapshotResult(src, body);', 'return;'],
    ],
  },
  {
    name: 'the response to a snapshot acknowledges the whole log',
    breaks: 'continue with the entries after the snapshot',
    stage: 13,
    rule: 'send-snapshot',
    replacements: [
      ...withSnapshots,
      ['result, request.lastIncludedIndex)', 'result, this.log.length)'],
    ],
  },
  {
    name: 'the response to a snapshot acknowledges a later one',
    breaks: 'continue with the entries after the snapshot',
    stage: 13,
    rule: 'send-snapshot',
    replacements: [
      ...withSnapshots,
      ['result, request.lastIncludedIndex)', 'result, this.snapshot.index)'],
    ],
  },
  {
    name: 'a late snapshot gets no answer',
    breaks: 'answer each InstallSnapshot',
    stage: 13,
    rule: 'answer-requests',
    replacements: [
      ...withSnapshots,
      after("case 'InstallSnapshot':", 'if (body.lastIncludedIndex <= this.commitIndex) return;'),
    ],
  },
  {
    name: 'the snapshot of a deposed leader is installed',
    breaks: 'refuse an earlier one',
    stage: 13,
    rule: 'refuse-stale-snapshot',
    replacements: [...withSnapshots, ['if (term < this.currentTerm) return;', '']],
  },
  {
    name: 'the snapshot of a deposed leader resets the timer',
    breaks: 'refuse an earlier one',
    stage: 13,
    rule: 'refuse-stale-snapshot',
    replacements: [
      ...withSnapshots,
      [
        'if (term < this.currentTerm) return;',
        'if (term < this.currentTerm) return this.resetElectionTimer();',
      ],
    ],
  },
  {
    name: 'a snapshot does not reset the timer',
    breaks: 'become a follower and reset the timer',
    stage: 13,
    rule: 'snapshot-has-term',
    replacements: [...withSnapshots, ['this.resetElectionTimer(); // heard', '']],
  },
  {
    name: 'the term of a snapshot is not adopted',
    breaks: 'Check its term as you do for an AppendEntries',
    stage: 13,
    rule: 'snapshot-has-term',
    replacements: [
      ...withSnapshots,
      adoptIf("body.term > this.currentTerm && body.type !== 'InstallSnapshot'"),
    ],
  },
  {
    name: "a candidate does not step down when it gets the winner's snapshot",
    breaks: 'Check its term as you do for an AppendEntries',
    stage: 13,
    rule: 'snapshot-has-term',
    replacements: [...withSnapshots, ["{ role: 'follower', leaderId,", '{ leaderId,']],
  },
  {
    name: "the term of a snapshot's response is ignored",
    breaks: 'A later term in the response deposes the leader',
    stage: 13,
    rule: 'snapshot-has-term',
    replacements: [
      ...withSnapshots,
      adoptIf("body.term > this.currentTerm && body.type !== 'InstallSnapshotResult'"),
    ],
  },
  {
    name: 'a late snapshot is installed',
    breaks: 'If you have committed its last index already',
    stage: 13,
    rule: 'ignore-late-snapshot',
    replacements: [...withSnapshots, ['if (index <= this.commitIndex) return;', '']],
  },
  {
    name: 'a snapshot is ignored only when it is older than the local snapshot',
    breaks: 'If you have committed its last index already',
    stage: 13,
    rule: 'ignore-late-snapshot',
    replacements: [
      ...withSnapshots,
      ['index <= this.commitIndex) return;', 'index <= this.snapshot.index) return;'],
    ],
  },
  {
    name: 'a snapshot that ends inside the log is treated as stale',
    breaks: 'If you have committed its last index already',
    stage: 13,
    rule: 'install-snapshot',
    replacements: [
      ...withSnapshots,
      ['index <= this.commitIndex) return;', 'index <= this.log.length) return;'],
    ],
  },
  {
    name: 'a snapshot always deletes the whole log',
    breaks: 'keep the entries after it',
    stage: 13,
    rule: 'keep-later-entries',
    replacements: [...withSnapshots, ['this.termAt(index) === lastIncludedTerm', 'false']],
  },
  {
    name: 'the entries after a second snapshot are found by absolute index',
    breaks: 'keep the entries after it',
    stage: 13,
    rule: 'keep-later-entries',
    replacements: [
      ...withSnapshots,
      ['? this.log.slice(index) :', '? this.log.entries.slice(index) :'],
    ],
  },
  {
    name: 'the entries after a snapshot stay, whatever their term',
    breaks: 'Otherwise delete the whole log',
    stage: 13,
    rule: 'delete-conflicting-log',
    replacements: [...withSnapshots, ['this.termAt(index) === lastIncludedTerm', 'true']],
  },
  {
    name: 'a snapshot does not replace the map',
    breaks: "Replace your map by the snapshot's",
    stage: 13,
    rule: 'install-snapshot',
    replacements: [
      ...withSnapshots,
      ['this.restore(); // installed', 'this.commitIndex = this.lastApplied = index;'],
    ],
  },
  {
    name: 'a snapshot only adds the keys that the map lacks',
    breaks: "Replace your map by the snapshot's",
    stage: 13,
    rule: 'install-snapshot',
    replacements: [
      ...withSnapshots,
      [
        'this.restore(); // installed',
        'const old = this.store; this.restore(); this.store = new Map([...this.store, ...old]);',
      ],
    ],
  },
  {
    name: 'an installed snapshot leaves lastApplied as it was',
    breaks: "Replace your map by the snapshot's",
    stage: 13,
    rule: 'install-snapshot',
    replacements: [
      ...withSnapshots,
      [
        'this.restore(); // installed',
        'const { lastApplied } = this; this.restore(); this.lastApplied = lastApplied;',
      ],
    ],
  },
  {
    name: 'an installed snapshot is saved after the answer',
    breaks: 'and save before you answer',
    stage: 13,
    rule: 'save-snapshot',
    replacements: [
      ...withSnapshots,
      [
        "this.onInstallSnapshot(body);\n        return this.wire.reply(message, { type: 'InstallSnapshotResult', term: this.currentTerm });",
        "this.wire.reply(message, { type: 'InstallSnapshotResult', term: this.currentTerm }); return this.onInstallSnapshot(body);",
      ],
    ],
  },
  {
    name: 'a chunk that comes twice is appended twice',
    breaks: 'all of them, each once',
    stage: 13,
    rule: 'keep-chunks-apart',
    replacements: [
      ...withSnapshots,
      ...inOrder(32),
      [
        'request.offset !== this.incoming.text.length',
        'request.offset > this.incoming.text.length',
      ],
    ],
  },
  {
    name: 'a lost chunk leaves a gap',
    breaks: 'only when you have all of them',
    stage: 13,
    rule: 'keep-chunks-apart',
    replacements: [
      ...withSnapshots,
      ...inOrder(32),
      [
        'request.offset !== this.incoming.text.length',
        'request.offset < this.incoming.text.length',
      ],
    ],
  },
  {
    name: 'a chunk at the right offset is taken from any snapshot',
    breaks: 'Never mix chunks',
    stage: 13,
    rule: 'keep-chunks-apart',
    replacements: [...withSnapshots, ...inOrder(32), [' || this.incoming.index !== index', '']],
  },
  {
    name: 'large chunks are taken from any snapshot',
    breaks: 'Never mix chunks',
    stage: 13,
    rule: 'keep-chunks-apart',
    replacements: [...withSnapshots, ...inOrder(65_536), [' || this.incoming.index !== index', '']],
  },
  {
    name: 'chunks are collected by their offset alone',
    breaks: 'Never mix chunks',
    stage: 13,
    rule: 'keep-chunks-apart',
    replacements: [
      ...withSnapshots,
      ...chunkByChunk,
      [' || this.incoming.index !== index', ''],
      after("JSON.parse(parts.join(''));", 'this.incoming = null;'),
    ],
  },
  {
    name: 'a late chunk of an earlier snapshot is taken',
    breaks: 'Never mix chunks',
    stage: 13,
    rule: 'keep-chunks-apart',
    replacements: [
      ...withSnapshots,
      ...chunkByChunk,
      ['this.incoming.index !== index', 'this.incoming.index < index'],
    ],
  },
  {
    name: 'a leader continues with the data of a new snapshot, under the old index',
    breaks: 'must not send the new data under the old index',
    stage: 13,
    rule: 'keep-chunks-apart',
    replacements: [
      ...withSnapshots,
      ...chunkByChunk,
      [
        'due?.term !== request.term || due.lastIncludedIndex !== index',
        'due?.term !== request.term || due.offset === 0',
      ],
      [
        'send(chunks[this.dueChunks.get(peer).offset / size]);',
        `const { offset, lastIncludedIndex, lastIncludedTerm } = this.dueChunks.get(peer);
 send({ ...chunks[Math.round(offset / size)], offset, lastIncludedIndex, lastIncludedTerm });`,
      ],
    ],
  },
];
