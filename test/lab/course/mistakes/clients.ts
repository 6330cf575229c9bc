/** Mistakes in the state machine, in answers to clients, and in reads. */

import { variants } from '../variants.ts';
import type { ClassicMistake } from './mistake.ts';

const readIndex = variants['reads by read index'] ?? [];
const lease = variants['reads by lease'] ?? [];

export const clients: readonly ClassicMistake[] = [
  {
    name: '0 is taken for no value',
    stage: 1,
    rule: 'key-value-store',
    replacements: [['!store.has(key)', '!store.get(key)']],
  },
  {
    name: 'cas does not compare',
    stage: 1,
    rule: 'key-value-store',
    replacements: [['JSON.stringify(store.get(key)) !== JSON.stringify(command.from)', 'false']],
  },
  {
    name: 'a single node waits for votes',
    stage: 1,
    rule: 'answer-clients',
    replacements: [['if (this.wire.peers.length === 0) this.becomeLeader();', '']],
  },
  {
    name: 'a write is answered when it is appended, and again when it is applied',
    stage: 1,
    rule: 'answer-once',
    replacements: [
      [
        'this.waiting.set(this.log.length, { request, term: this.currentTerm });',
        "this.waiting.set(this.log.length, { request, term: this.currentTerm }); if (command.type === 'write') this.wire.reply(request, { type: 'write_ok' });",
      ],
    ],
  },
  {
    name: '1 and "1" are the same key',
    stage: 1,
    rule: 'key-value-store',
    replacements: [['JSON.stringify(command.key)', 'String(command.key)']],
  },
  {
    name: 'cas compares lists by identity',
    stage: 1,
    rule: 'key-value-store',
    replacements: [
      [
        'JSON.stringify(store.get(key)) !== JSON.stringify(command.from)',
        'store.get(key) !== command.from',
      ],
    ],
  },
  {
    name: 'keys that are lists are compared by identity',
    stage: 1,
    rule: 'key-value-store',
    replacements: [['JSON.stringify(command.key)', 'command.key']],
  },
  {
    name: 'true equals 1, as in Python',
    stage: 1,
    rule: 'key-value-store',
    replacements: [
      ['JSON.stringify(store.get(key))', "JSON.stringify(store.get(key)).replace('true', '1')"],
    ],
  },
  {
    name: 'null is taken for no value',
    stage: 1,
    rule: 'key-value-store',
    replacements: [['!store.has(key)', 'store.get(key) == null']],
  },
  {
    name: 'a write is answered when it is appended',
    stage: 8,
    rule: 'answer-after-commit',
    replacements: [
      [
        'this.waiting.set(this.log.length, { request, term: this.currentTerm });',
        "if (command.type === 'write') this.wire.reply(request, { type: 'write_ok' }); else this.waiting.set(this.log.length, { request, term: this.currentTerm });",
      ],
    ],
  },
  {
    name: 'only the newest committed entry is applied',
    stage: 8,
    rule: 'apply-in-order',
    replacements: [
      [
        'this.commitIndex = Math.max(this.commitIndex, index);',
        'this.commitIndex = Math.max(this.commitIndex, index); if (this.waiting.size < 2) this.lastApplied = Math.max(this.lastApplied, this.commitIndex - 1);',
      ],
    ],
  },
  {
    name: 'a follower refuses clients',
    stage: 9,
    rule: 'forward-to-leader',
    replacements: [['this.leaderId !== null', 'false']],
  },
  {
    name: 'a follower forwards to the first leader that it has known',
    stage: 9,
    rule: 'forward-to-leader',
    replacements: [
      ['this.leaderId = leaderId;', 'this.leaderId ??= leaderId;'],
      ['this.leaderId = null;', ''],
    ],
  },
  {
    name: "forwarded requests are told apart by the client's msg_id",
    stage: 9,
    rule: 'relay-answers',
    replacements: [
      [
        'this.forwarded.set(this.wire.send(this.leaderId, command), request);',
        'this.wire.send(this.leaderId, command); this.forwarded.set(request.body.msg_id, request);',
      ],
    ],
  },
  {
    name: 'errors are not passed back',
    stage: 9,
    rule: 'relay-answers',
    replacements: [
      ['if (request !== undefined)', "if (request !== undefined && body.type !== 'error')"],
    ],
  },
  {
    name: 'only clients are served',
    stage: 9,
    rule: 'serve-forwarded',
    replacements: [
      [
        'onCommand(request: Message, command: Command): void {',
        "onCommand(request: Message, command: Command): void { if (!request.src.startsWith('c')) return;",
      ],
    ],
  },
  {
    name: 'a request is dropped while no leader is known',
    stage: 9,
    rule: 'answer-without-leader',
    replacements: [
      ["this.wire.reply(request, { type: 'error', code: 11, text: 'no leader is known' });", ''],
    ],
  },
  {
    name: "a client gets the result of another leader's entry",
    stage: 9,
    rule: 'answer-own-entry',
    replacements: [['client?.term === term', 'client !== undefined']],
  },
  {
    name: 'a deposed leader refuses its waiting clients',
    stage: 9,
    rule: 'definite-means-never',
    replacements: [
      [
        'enterTerm(term: number): void {',
        "enterTerm(term: number): void { for (const { request } of this.waiting.values()) this.wire.reply(request, { type: 'error', code: 11, text: 'not the leader' }); this.waiting.clear();",
      ],
    ],
  },
  {
    name: 'a client is refused when its entry is deleted',
    stage: 9,
    rule: 'definite-means-never',
    replacements: [
      [
        'this.log.length = index - 1;',
        "this.log.length = index - 1; if (this.waiting.has(index)) this.wire.reply(this.waiting.get(index).request, { type: 'error', code: 11, text: 'not the leader' }); this.waiting.delete(index);",
      ],
    ],
  },
  {
    name: 'a forwarded request is refused when the leader changes',
    stage: 9,
    rule: 'definite-means-never',
    replacements: [
      [
        'enterTerm(term: number): void {',
        "enterTerm(term: number): void { for (const request of this.forwarded.values()) this.wire.reply(request, { type: 'error', code: 11, text: 'not the leader' }); this.forwarded.clear();",
      ],
    ],
  },
  {
    name: 'a request is forwarded again to a new leader',
    stage: 9,
    rule: 'submit-once',
    replacements: [
      [
        'this.leaderId = leaderId;',
        'if (this.leaderId !== leaderId) for (const { body } of this.forwarded.values()) this.wire.send(leaderId, body); this.leaderId = leaderId;',
      ],
    ],
  },
  {
    name: 'a refused request is also kept for the next leader',
    stage: 9,
    rule: 'definite-means-never',
    replacements: [
      ["text: 'no leader is known' });", "text: 'no leader is known' }); this.kept = command;"],
      [
        'this.leaderId = leaderId;',
        'this.leaderId = leaderId; if (this.kept) this.wire.send(leaderId, this.kept); this.kept = null;',
      ],
    ],
  },
  {
    name: "the leader's error 13 is passed on as 11",
    stage: 9,
    rule: 'definite-means-never',
    replacements: [
      [
        'this.wire.reply(request, body);',
        'this.wire.reply(request, body.code === 13 ? { ...body, code: 11 } : body);',
      ],
    ],
  },
  {
    name: 'only one request of each sender waits',
    stage: 9,
    rule: 'serve-forwarded',
    replacements: [
      [
        'onCommand(request: Message, command: Command): void {',
        'onCommand(request: Message, command: Command): void { for (const [index, it] of this.waiting) if (it.request.src === request.src) this.waiting.delete(index);',
      ],
    ],
  },
  {
    name: 'a leader takes every entry for that of its client',
    stage: 9,
    rule: 'answer-own-entry',
    replacements: [['client?.term === term', "client && this.role === 'leader'"]],
  },
  {
    name: "an equal command is taken for the client's",
    stage: 9,
    rule: 'answer-own-entry',
    replacements: [
      ['client?.term === term', 'JSON.stringify(client?.request.body) === JSON.stringify(command)'],
    ],
  },
  {
    name: 'a leader reads from its map',
    stage: 10,
    rule: 'confirm-leadership',
    replacements: [
      [
        'onCommand(request: Message, command: Command): void {',
        "onCommand(request: Message, command: Command): void { if (command.type === 'read' && this.role === 'leader' && this.lastApplied === this.log.length) return this.wire.reply(request, apply(this.store, command));",
      ],
    ],
  },
  {
    name: 'a leader says at once that a key has no value',
    stage: 10,
    rule: 'confirm-leadership',
    replacements: [
      [
        'onCommand(request: Message, command: Command): void {',
        "onCommand(request: Message, command: Command): void { if (command.type === 'read' && this.role === 'leader' && this.lastApplied === this.log.length && !this.store.has(JSON.stringify(command.key))) return this.wire.reply(request, apply(this.store, command));",
      ],
    ],
  },
  {
    name: 'a follower reads from its map',
    stage: 10,
    rule: 'no-follower-reads',
    replacements: [
      [
        'onCommand(request: Message, command: Command): void {',
        "onCommand(request: Message, command: Command): void { if (command.type === 'read' && this.role === 'follower') return this.wire.reply(request, apply(this.store, command));",
      ],
    ],
  },
  {
    name: 'a new leader reads from its map',
    stage: 10,
    rule: 'new-leader-reads',
    replacements: [
      [
        'onCommand(request: Message, command: Command): void {',
        "onCommand(request: Message, command: Command): void { if (command.type === 'read' && this.role === 'leader') return this.wire.reply(request, apply(this.store, command));",
      ],
    ],
  },
  {
    name: 'a read sees the last appended write',
    stage: 10,
    rule: 'read-committed-only',
    replacements: [
      [
        'onCommand(request: Message, command: Command): void {',
        "onCommand(request: Message, command: Command): void { const last = this.log.at(-1)?.command; if (command.type === 'read' && last?.type === 'write' && last.key === command.key) return this.wire.reply(request, { type: 'read_ok', value: last.value });",
      ],
    ],
  },
  {
    name: 'a read index does not wait for the no-op',
    stage: 10,
    rule: 'new-leader-reads',
    replacements: [...readIndex, ['this.termAt(this.commitIndex) === this.currentTerm && ', '']],
  },
  {
    name: 'a result for an older request confirms a read',
    stage: 10,
    rule: 'confirm-leadership',
    replacements: [
      ...readIndex,
      ['after: this.lastSent', 'after: this.acked.get(this.wire.peers[1]) ?? 0'],
    ],
  },
  {
    name: 'a read index without a no-op',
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
    name: 'a lease begins when the result arrives',
    stage: 10,
    rule: 'confirm-leadership',
    replacements: [...lease, ['this.sentAt.get(result.in_reply_to) + 140', 'this.now + 140']],
  },
  {
    name: 'an idle leader fails a cas at once',
    stage: 10,
    rule: 'confirm-leadership',
    replacements: [
      [
        'onCommand(request: Message, command: Command): void {',
        "onCommand(request: Message, command: Command): void { if (command.type === 'cas' && this.role === 'leader' && this.lastApplied === this.log.length && apply(new Map(this.store), command).code === 22) return this.wire.reply(request, apply(this.store, command));",
      ],
    ],
  },
  {
    name: 'a write that changes nothing is answered at once',
    stage: 10,
    rule: 'confirm-leadership',
    replacements: [
      [
        'onCommand(request: Message, command: Command): void {',
        "onCommand(request: Message, command: Command): void { if (command.type === 'write' && this.role === 'leader' && this.lastApplied === this.log.length && this.store.get(JSON.stringify(command.key)) === command.value) return this.wire.reply(request, { type: 'write_ok' });",
      ],
    ],
  },
  {
    name: 'a read index waits for any committed entry',
    stage: 10,
    rule: 'new-leader-reads',
    replacements: [
      ...readIndex,
      ['this.termAt(this.commitIndex) === this.currentTerm && ', 'this.commitIndex > 0 && '],
    ],
  },
  {
    name: 'a read does not wait until the committed entries are applied',
    stage: 10,
    rule: 'new-leader-reads',
    replacements: [
      ...readIndex,
      [
        'this.log.slice(this.lastApplied, this.commitIndex)',
        'this.log.slice(this.lastApplied, this.commitIndex).slice(0, 1)',
      ],
      ['onTick(now: number): void {', 'onTick(now: number): void { this.commit(0);'],
    ],
  },
  {
    name: 'a read shares the confirmation of an earlier one',
    stage: 10,
    rule: 'confirm-leadership',
    replacements: [
      ...readIndex,
      ['after: this.lastSent', 'after: this.reads[0]?.after ?? this.lastSent'],
    ],
  },
  {
    name: 'a deposed leader answers its waiting reads',
    stage: 10,
    rule: 'confirm-leadership',
    replacements: [
      ...readIndex,
      ["{ type: 'error', code: 11, text: 'not the leader' }", 'apply(this.store, request.body)'],
    ],
  },
];
