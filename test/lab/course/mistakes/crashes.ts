/** Mistakes in what is saved, and when. */

import type { ClassicMistake } from './mistake.ts';

export const crashes: readonly ClassicMistake[] = [
  {
    name: 'the term is saved only with a vote',
    stage: 11,
    rule: 'save-term',
    replacements: [
      ['this.wire.save({ currentTerm: this.currentTerm, votedFor: this.votedFor });', ''],
      [
        'this.wire.save({ votedFor: this.votedFor });',
        'this.wire.save({ currentTerm: this.currentTerm, votedFor: this.votedFor });',
      ],
    ],
  },
  {
    name: 'the vote is not saved',
    stage: 11,
    rule: 'save-vote',
    replacements: [['this.wire.save({ votedFor: this.votedFor });', '']],
  },
  {
    name: "a candidate's own vote is not saved",
    stage: 11,
    rule: 'save-vote',
    replacements: [['this.wire.save({ votedFor: this.wire.id });', '']],
  },
  {
    name: 'a restart clears the vote',
    stage: 11,
    rule: 'save-vote',
    replacements: [
      [
        'Object.assign(this, wire.saved);',
        'Object.assign(this, wire.saved); this.votedFor = null;',
      ],
    ],
  },
  {
    name: 'a follower does not save its log',
    stage: 11,
    rule: 'save-log',
    replacements: [['if (entries.length > 0) this.wire.save({ log: this.log });', '']],
  },
  {
    name: 'a follower saves its log only when it grows',
    stage: 11,
    rule: 'save-log',
    replacements: [
      [
        'if (entries.length > 0) this.wire.save({ log: this.log });',
        'if (this.log.length > length) this.wire.save({ log: this.log });',
      ],
      [
        'if (this.termAt(prevLogIndex) !== prevLogTerm) return { ...result, success: false };',
        'if (this.termAt(prevLogIndex) !== prevLogTerm) return { ...result, success: false }; const { length } = this.log;',
      ],
    ],
  },
  {
    name: 'a leader does not save its log',
    stage: 11,
    rule: 'save-log',
    replacements: [
      [
        'this.log.push({ term: this.currentTerm, command });\n      this.wire.save({ log: this.log });',
        'this.log.push({ term: this.currentTerm, command });',
      ],
    ],
  },
  {
    name: 'the vote is saved after the answer',
    stage: 11,
    rule: 'save-before-sending',
    replacements: [
      ['this.wire.save({ votedFor: this.votedFor });', ''],
      [
        'return this.wire.reply(message, this.onRequestVote(body));',
        'this.wire.reply(message, this.onRequestVote(body)); return this.wire.save({ votedFor: this.votedFor });',
      ],
    ],
  },
  {
    name: 'entries are saved after the answer',
    stage: 11,
    rule: 'save-before-sending',
    replacements: [
      ['if (entries.length > 0) this.wire.save({ log: this.log });', ''],
      [
        'return this.wire.reply(message, this.onAppendEntries(body));',
        'this.wire.reply(message, this.onAppendEntries(body)); return this.wire.save({ log: this.log });',
      ],
    ],
  },
  {
    name: 'the vote is cleared on disk before the term is saved',
    stage: 11,
    rule: 'save-together',
    replacements: [
      [
        'this.wire.save({ currentTerm: this.currentTerm, votedFor: this.votedFor });',
        'this.wire.save({ votedFor: null }); this.wire.save({ currentTerm: term });',
      ],
    ],
  },
  {
    name: 'lastApplied is saved, and the map is not',
    stage: 11,
    rule: 'rebuild-state',
    replacements: [
      [
        'this.lastApplied += 1;',
        'this.lastApplied += 1; this.wire.save({ lastApplied: this.lastApplied });',
      ],
    ],
  },
  {
    name: 'the whole log is applied at a restart',
    stage: 11,
    rule: 'rebuild-state',
    replacements: [
      [
        'Object.assign(this, wire.saved);',
        'Object.assign(this, wire.saved); this.commit(this.log.length);',
      ],
    ],
  },
  {
    name: 'a log that has become shorter is not saved',
    stage: 11,
    rule: 'save-log',
    replacements: [
      ['for (const [offset, entry]', 'const { length } = this.log; for (const [offset, entry]'],
      [
        'if (entries.length > 0) this.wire.save({ log: this.log });',
        'if (entries.length > 0 && this.log.length >= length) this.wire.save({ log: this.log });',
      ],
    ],
  },
  {
    name: 'no-ops are not saved',
    stage: 11,
    rule: 'save-log',
    replacements: [
      [
        'if (entries.length > 0) this.wire.save({ log: this.log });',
        'if (entries.length > 0) this.wire.save({ log: this.log.filter((entry) => entry.command) });',
      ],
    ],
  },
  {
    name: 'msg_ids begin at 1 after each restart',
    stage: 11,
    rule: 'fresh-message-ids',
    replacements: [
      [
        'this.forwarded.set(this.wire.send(this.leaderId, command), request);',
        'this.lastId = (this.lastId ?? 0) + 1; this.wire.emit({ src: this.wire.id, dest: this.leaderId, body: { ...command, msg_id: this.lastId } }); this.forwarded.set(this.lastId, request);',
      ],
    ],
  },
];
