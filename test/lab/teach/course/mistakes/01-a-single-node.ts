/** Mistakes in the state machine. */

import { before } from '../short-raft.ts';
import type { ClassicMistake } from './mistake.ts';
import { onCommand, onTick } from './places.ts';

export const singleNode: readonly ClassicMistake[] = [
  {
    name: 'a follower applies no cas',
    breaks: 'depend on nothing but the command and the map',
    stage: 8,
    rule: 'follower-commit',
    replacements: [
      [
        'if (command === null) continue;',
        "if (command === null || (command.type === 'cas' && !client)) continue;",
      ],
    ],
  },
  {
    name: 'the map is emptied after 5 s without a client',
    breaks: 'depend on nothing but the command and the map',
    stage: 1,
    rule: 'key-value-store',
    replacements: [
      onCommand('this.usedAt = this.now;'),
      onTick('if (now > this.usedAt + 5000) this.store.clear();'),
    ],
  },
  {
    name: 'a write keeps the old value',
    breaks: 'write {key, value}',
    stage: 1,
    rule: 'key-value-store',
    replacements: [
      ['store.set(key, command.value);', 'if (!store.has(key)) store.set(key, command.value);'],
    ],
  },
  {
    name: 'a read removes the key',
    breaks: 'read {key}',
    stage: 1,
    rule: 'key-value-store',
    replacements: [
      ['value: store.get(key) };', 'value: [store.get(key), store.delete(key)][0] };'],
    ],
  },
  {
    name: 'a cas sets nothing',
    breaks: 'sets the key to to if its value is from',
    stage: 1,
    rule: 'key-value-store',
    replacements: [['store.set(key, command.to);', '']],
  },
  {
    name: 'a cas is answered with write_ok',
    breaks: 'cas_ok',
    stage: 1,
    rule: 'key-value-store',
    replacements: [["return { type: 'cas_ok' };", "return { type: 'write_ok' };"]],
  },
  {
    name: 'a cas of a key without a value gives error 22',
    breaks: 'error with code 20',
    stage: 1,
    rule: 'key-value-store',
    replacements: [['!store.has(key)', "!store.has(key) && command.type === 'read'"]],
  },
  {
    name: 'a cas from null creates the key',
    breaks: 'cas of a key that has no value',
    stage: 1,
    rule: 'key-value-store',
    replacements: [
      before(
        '  if (!store.has(key))',
        'if (command.from === null && !store.has(key)) store.set(key, null);',
      ),
    ],
  },
  {
    name: 'cas does not compare',
    breaks: 'cas of a key whose value is not from',
    stage: 1,
    rule: 'key-value-store',
    replacements: [['JSON.stringify(store.get(key)) !== JSON.stringify(command.from)', 'false']],
  },
  {
    name: 'a cas that fails sets the key',
    breaks: 'cas of a key whose value is not from',
    stage: 1,
    rule: 'key-value-store',
    replacements: [before("    return { type: 'error', code: 22", 'store.set(key, command.to);')],
  },
  {
    name: 'a cas succeeds whenever the key already has the new value',
    breaks: 'cas of a key whose value is not from',
    stage: 1,
    rule: 'key-value-store',
    replacements: [
      [
        'JSON.stringify(command.from))',
        'JSON.stringify(command.from) && store.get(key) !== command.to)',
      ],
    ],
  },
  {
    name: 'a write is answered when it is appended, and again when it is applied',
    breaks: 'Answer each request once',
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
    name: 'every answer goes to the first client',
    breaks: 'to its sender, with its msg_id',
    stage: 1,
    rule: 'in-reply-to',
    replacements: [
      [
        'this.wire.reply(client.request, answer)',
        'this.wire.reply({ ...client.request, src: (this.client ??= client.request.src) }, answer)',
      ],
    ],
  },
  {
    name: 'all keys that are objects are one key',
    breaks: 'Keys and values are JSON values',
    stage: 1,
    rule: 'key-value-store',
    replacements: [['JSON.stringify(command.key)', 'typeof command.key + command.key']],
  },
  {
    name: '1 and "1" are the same key',
    breaks: '1 is neither "1" nor true',
    stage: 1,
    rule: 'key-value-store',
    replacements: [['JSON.stringify(command.key)', 'String(command.key)']],
  },
  {
    name: 'cas compares lists by identity',
    breaks: 'compare them by content',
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
    breaks: 'compare them by content',
    stage: 1,
    rule: 'key-value-store',
    replacements: [['JSON.stringify(command.key)', 'command.key']],
  },
  {
    name: 'true equals 1, as in Python',
    breaks: '1 is neither "1" nor true',
    stage: 1,
    rule: 'key-value-store',
    replacements: [
      ['JSON.stringify(store.get(key))', "JSON.stringify(store.get(key)).replace('true', '1')"],
    ],
  },
  {
    name: 'a value comes back as its JSON text',
    breaks: 'Return them unchanged',
    stage: 1,
    rule: 'key-value-store',
    replacements: [
      [
        'value: store.get(key) }',
        "value: typeof store.get(key) === 'string' ? JSON.stringify(store.get(key)) : store.get(key) }",
      ],
    ],
  },
  {
    name: 'a value loses its fraction',
    breaks: 'Return them unchanged',
    stage: 1,
    rule: 'key-value-store',
    replacements: [
      [
        'store.set(key, command.value);',
        "store.set(key, typeof command.value === 'number' ? Math.trunc(command.value) : command.value);",
      ],
    ],
  },
  {
    name: '0 is treated as a missing value',
    breaks: 'are values, too',
    stage: 1,
    rule: 'key-value-store',
    replacements: [['!store.has(key)', '!store.get(key)']],
  },
  {
    name: 'null is treated as a missing value',
    breaks: 'are values, too',
    stage: 1,
    rule: 'key-value-store',
    replacements: [['!store.has(key)', 'store.get(key) == null']],
  },
  {
    name: 'the empty string is treated as a missing value',
    breaks: 'are values, too',
    stage: 1,
    rule: 'key-value-store',
    replacements: [['!store.has(key)', "!store.has(key) || store.get(key) === ''"]],
  },
  {
    name: 'false is treated as a missing value',
    breaks: 'are values, too',
    stage: 1,
    rule: 'key-value-store',
    replacements: [['!store.has(key)', '!store.has(key) || store.get(key) === false']],
  },
  {
    name: 'a cas to null sets nothing',
    breaks: 'are values, too',
    stage: 1,
    rule: 'key-value-store',
    replacements: [['store.set(key, command.to);', 'store.set(key, command.to ?? command.from);']],
  },
];
