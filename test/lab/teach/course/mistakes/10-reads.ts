/** Mistakes in reads. */

import { after, before } from '../short-raft.ts';
import { variants } from '../variants.ts';
import type { ClassicMistake } from './mistake.ts';
import { onCommand, onVictory } from './places.ts';

const readIndex = variants['reads by read index'] ?? [];
const lease = variants['reads by lease'] ?? [];

export const reads: readonly ClassicMistake[] = [
  {
    name: 'a leader reads from its map',
    breaks: 'Choose one of three approaches',
    stage: 10,
    rule: 'confirm-leadership',
    replacements: [
      onCommand(
        "if (command.type === 'read' && this.role === 'leader' && this.lastApplied === this.log.length) return this.wire.reply(request, apply(this.store, command));",
      ),
    ],
  },
  {
    name: 'a candidate reads from its map',
    breaks: 'Choose one of three approaches',
    stage: 10,
    rule: 'no-follower-reads',
    replacements: [
      onCommand(
        "if (command.type === 'read' && this.role === 'candidate') return this.wire.reply(request, apply(this.store, command));",
      ),
    ],
  },
  {
    name: 'a read through the log is answered with the map as it was on arrival',
    breaks: 'answer it when you apply it',
    stage: 10,
    rule: 'new-leader-reads',
    replacements: [
      onCommand("if (command.type === 'read') request.early = apply(this.store, command);"),
      ['client.request, answer)', 'client.request, client.request.early ?? answer)'],
    ],
  },
  {
    name: 'read index is used without a no-op',
    breaks: 'Append a no-op when you win',
    stage: 10,
    rule: 'answer-reads',
    replacements: [
      ...readIndex,
      [
        'this.log.push({ term: this.currentTerm, command: null });',
        'if (this.wire.peers.length === 0) this.log.push({ term: this.currentTerm, command: null });',
      ],
    ],
  },
  {
    name: 'a new leader reads from its map',
    breaks: 'Queue each read until all of these conditions hold',
    stage: 10,
    rule: 'new-leader-reads',
    replacements: [
      onCommand(
        "if (command.type === 'read' && this.role === 'leader') return this.wire.reply(request, apply(this.store, command));",
      ),
    ],
  },
  {
    name: 'a read is answered from the map after 5 s',
    breaks: 'Queue each read until all of these conditions hold',
    stage: 10,
    rule: 'confirm-leadership',
    replacements: [
      ...readIndex,
      ['after: this.lastSent', 'after: this.lastSent, at: this.now'],
      [
        'this.isMajority(confirmed.length + 1)',
        '(this.isMajority(confirmed.length + 1) || now > read.at + 5000)',
      ],
    ],
  },
  {
    name: 'a read index does not wait for the no-op',
    breaks: 'You have committed an entry of your own term',
    stage: 10,
    rule: 'new-leader-reads',
    replacements: [...readIndex, ['this.termAt(this.commitIndex) === this.currentTerm && ', '']],
  },
  {
    name: 'a read index waits for any committed entry',
    breaks: 'You have committed an entry of your own term',
    stage: 10,
    rule: 'new-leader-reads',
    replacements: [
      ...readIndex,
      ['this.termAt(this.commitIndex) === this.currentTerm && ', 'this.commitIndex > 0 && '],
    ],
  },
  {
    name: 'a response for an older request confirms a read',
    breaks: 'that you sent after the read arrived',
    stage: 10,
    rule: 'confirm-leadership',
    replacements: [
      ...readIndex,
      ['after: this.lastSent', 'after: this.acked.get(this.wire.peers[1]) ?? 0'],
    ],
  },
  {
    name: 'the refusal of a request from an earlier term confirms a read',
    breaks: 'have answered in your term',
    stage: 10,
    rule: 'confirm-leadership',
    replacements: [
      ...readIndex,
      // Each read starts a numbered heartbeat round to confirm leadership. The numbering restarts at 0 in each term.
      onVictory('this.round = 0; this.rounds ??= new Map();'),
      after(
        'leaderCommit: this.commitIndex,\n    });',
        'this.rounds.set(this.lastSent, this.round);',
      ),
      ['?? 0, result.in_reply_to)', '?? 0, this.rounds.get(result.in_reply_to) ?? 0)'],
      ['after: this.lastSent', 'after: this.round++'],
    ],
  },
  {
    name: 'a read shares the confirmation of an earlier one',
    breaks: 'that you sent after the read arrived',
    stage: 10,
    rule: 'confirm-leadership',
    replacements: [
      ...readIndex,
      ['after: this.lastSent', 'after: this.reads[0]?.after ?? this.lastSent'],
    ],
  },
  {
    name: 'one follower confirms a read',
    breaks: 'More than half of all nodes, yourself included',
    stage: 10,
    rule: 'confirm-leadership',
    replacements: [
      ...readIndex,
      [
        'this.isMajority(confirmed.length + 1)',
        'confirmed.length >= Math.min(1, this.wire.peers.length)',
      ],
    ],
  },
  {
    name: 'a read waits for all followers',
    breaks: 'More than half of all nodes, yourself included',
    stage: 10,
    rule: 'answer-reads',
    replacements: [
      ...readIndex,
      ['this.isMajority(confirmed.length + 1)', 'confirmed.length === this.wire.peers.length'],
    ],
  },
  {
    name: 'responses are counted for a read, not followers',
    breaks: 'More than half of all nodes, yourself included',
    stage: 10,
    rule: 'confirm-leadership',
    replacements: [
      ...readIndex,
      [
        'this.acked.set(peer,',
        'for (const read of this.reads) if (result.in_reply_to > read.after) read.count = (read.count ?? 0) + 1; this.acked.set(peer,',
      ],
      ['confirmed.length + 1', '(read.count ?? 0) + 1'],
    ],
  },
  {
    name: 'a read does not wait until the committed entries are applied',
    breaks: 'You have applied everything that you have committed',
    stage: 10,
    rule: 'new-leader-reads',
    replacements: [
      ...readIndex,
      after('this.commitIndex = Math.max(this.commitIndex, index);', 'if (index >= 0) return;'),
      before("    if (this.role === 'leader' && now >= this.heartbeatDue)", 'this.commit(-1);'),
    ],
  },
  {
    name: 'a deposed leader answers its waiting reads',
    breaks: 'If you are deposed first',
    stage: 10,
    rule: 'confirm-leadership',
    replacements: [
      ...readIndex,
      ["{ type: 'error', code: 11, text: 'not the leader' }", 'apply(this.store, request.body)'],
    ],
  },
  {
    name: 'a lease needs no committed entry of the term',
    breaks: 'This works like read index',
    stage: 10,
    rule: 'new-leader-reads',
    replacements: [...lease, ['this.termAt(this.commitIndex) === this.currentTerm && ', '']],
  },
  {
    name: 'one follower is enough for a lease',
    breaks: 'This works like read index',
    stage: 10,
    rule: 'confirm-leadership',
    replacements: [
      ...lease,
      ['this.isMajority(1 + [...this.lease', 'this.isMajority(2 * [...this.lease'],
      ['this.now < end).length)', 'this.now < end).length + 1)'],
    ],
  },
  {
    name: 'a lease begins when the response arrives',
    breaks: 'begins when you send the request',
    stage: 10,
    rule: 'confirm-leadership',
    replacements: [...lease, ['this.sentAt.get(result.in_reply_to) + 140', 'this.now + 140']],
  },
  {
    name: 'a lease lasts 400 ms',
    breaks: 'must be shorter than 150 ms',
    stage: 10,
    rule: 'confirm-leadership',
    replacements: [...lease, ['in_reply_to) + 140', 'in_reply_to) + 400']],
  },
  {
    name: 'the lease lasts 140 ms, but voters grant their votes at once',
    breaks: 'every node must ignore RequestVote',
    stage: 10,
    rule: 'protect-the-lease',
    replacements: [...lease, ['this.now < (this.heardAt ?? 0) + 150', 'false']],
  },
  {
    name: 'the lease lasts 140 ms, but voters wait for 50 ms',
    breaks: 'for the lease duration after it has heard from a leader',
    stage: 10,
    rule: 'protect-the-lease',
    replacements: [...lease, ['(this.heardAt ?? 0) + 150', '(this.heardAt ?? 0) + 50']],
  },
  {
    name: 'a leader says at once that a key has no value',
    breaks: 'is a read result like any other, and needs the same confirmation',
    stage: 10,
    rule: 'confirm-leadership',
    replacements: [
      onCommand(
        "if (command.type === 'read' && this.role === 'leader' && this.lastApplied === this.log.length && !this.store.has(JSON.stringify(command.key))) return this.wire.reply(request, apply(this.store, command));",
      ),
    ],
  },
  {
    name: 'an idle leader fails a cas at once',
    breaks: 'a cas that would fail',
    stage: 10,
    rule: 'confirm-leadership',
    replacements: [
      onCommand(
        "if (command.type === 'cas' && this.role === 'leader' && this.lastApplied === this.log.length && apply(new Map(this.store), command).code === 22) return this.wire.reply(request, apply(this.store, command));",
      ),
    ],
  },
  {
    name: 'a write that changes nothing is answered at once',
    breaks: 'a write that would change nothing',
    stage: 10,
    rule: 'confirm-leadership',
    replacements: [
      onCommand(
        "if (command.type === 'write' && this.role === 'leader' && this.lastApplied === this.log.length && this.store.get(JSON.stringify(command.key)) === command.value) return this.wire.reply(request, { type: 'write_ok' });",
      ),
    ],
  },
  {
    name: 'a read sees the last appended write',
    breaks: 'No read sees an entry that is not committed',
    stage: 10,
    rule: 'read-committed-only',
    replacements: [
      onCommand(
        "const last = this.log.at(-1)?.command; if (command.type === 'read' && last?.type === 'write' && last.key === command.key) return this.wire.reply(request, { type: 'read_ok', value: last.value });",
      ),
    ],
  },
  {
    name: 'a follower reads from its map',
    breaks: 'A follower forwards reads',
    stage: 9,
    rule: 'forward-to-leader',
    replacements: [
      onCommand(
        "if (command.type === 'read' && this.role === 'follower') return this.wire.reply(request, apply(this.store, command));",
      ),
    ],
  },
  {
    name: 'a follower says at once that a key has no value',
    breaks: 'A follower forwards reads',
    stage: 9,
    rule: 'forward-to-leader',
    replacements: [
      onCommand(
        "if (command.type === 'read' && this.role === 'follower' && !this.store.has(JSON.stringify(command.key))) return this.wire.reply(request, apply(this.store, command));",
      ),
    ],
  },
];
