/** Tests how the messages for one peer are put into lines, and taken out again. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Body } from '../../src/maelstrom/message.ts';
import { seal, unseal } from '../../src/maelstrom/transport/envelope.ts';
import type { PeerMessage } from '../../src/replica/index.ts';
import { jsonPeerFormat } from '../../src/replica/parse-peer-message.ts';

type Message = PeerMessage<unknown, unknown>;

const format = jsonPeerFormat({
  parseCommand: (value: unknown): unknown => value,
  parseResult: (value: unknown): unknown => value,
});

const message = (fields: object): Message => ({ ...fields, from: 'n1', to: 'n2' }) as Message;
const forward = (command: unknown): Message =>
  message({ kind: 'forwardRequest', id: 1, attempt: 2, command, timeoutMs: 3 });
const small = forward('small');

/** The envelopes as their receiver reads them. */
function sealed(messages: readonly Message[]): Body[] {
  const envelopes: Body[] = [];
  seal(messages, (envelope) => envelopes.push(JSON.parse(JSON.stringify(envelope))));
  return envelopes;
}

const opened = (envelope: Body): Message[] => unseal('n1', 'n2', envelope, format);

test('several messages share a bundle, and a single one is sent unwrapped', () => {
  assert.deepEqual(sealed([small, small, small]).map(opened), [[small, small, small]]);
  assert.equal(sealed([small])[0]?.type, 'forwardRequest');
});

test('a large message is sent alone and unwrapped, and the order is kept', () => {
  const large = forward('x'.repeat(1024 * 1024));
  const envelopes = sealed([small, large, large, small, small]);
  assert.deepEqual(envelopes.map(opened), [[small], [large], [large], [small, small]]);
  assert.deepEqual(
    envelopes.map(({ type }) => type),
    ['forwardRequest', 'forwardRequest', 'forwardRequest', 'bundle'],
  );
});

test('a bundle preserves any message content', () => {
  const values = [`"`, `'`, `\\"`, `\\'`, `'"\\`, '\u2028 \n é 🚀', `{"a":'b'}`, 1e21, null];
  for (const value of values) {
    const messages = [forward({ value, [String(value)]: [value] }), small];
    assert.deepEqual(sealed(messages).map(opened), [messages]);
  }
});

test('an append with several entries is encoded as one string, which is cheaper for Maelstrom', () => {
  const entries = [1, 2].map((index) => ({ kind: 'noop', index, term: 1, bytes: 0 }));
  const rest = { term: 1, prevIndex: 0, prevTerm: 0, commitIndex: 0, round: 1, electionTicks: 30 };
  const append = message({ kind: 'appendRequest', entries, ...rest });
  const envelopes = sealed([append]);
  assert.equal(typeof envelopes[0]?.['parts'], 'string');
  assert.deepEqual(envelopes.map(opened), [[append]]);
});

test('a bundle with malformed parts is rejected', () => {
  for (const parts of [undefined, [], '', '[', '{}', '["x"]', '[{"type":"bundle"}]']) {
    const body = { type: 'bundle', ...(parts === undefined ? {} : { parts }) };
    assert.throws(() => opened(body), /part|bundle/, String(parts));
  }
});
