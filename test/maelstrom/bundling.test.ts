/** Tests how `sendBundled` bundles several peer messages into one Maelstrom message. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Body } from '../../src/maelstrom/message.ts';
import { sendBundled } from '../../src/maelstrom/transport/bundling.ts';
import { bundleBody, parsePackets } from '../../src/maelstrom/transport/peer-packets.ts';

const small: Body = { type: 'word' };

const payloads = (body: Body): unknown[] =>
  parsePackets(body).map((packet) => packet.kind === 'direct' && packet.payload);

function bundled(bodies: readonly Body[], receivers: readonly string[] = []): Body[] {
  const sent: Body[] = [];
  const packets = bodies.map((body, at) => ({ to: receivers[at] ?? 'n2', body }));
  sendBundled(packets, (_to, body) => sent.push(body));
  return sent;
}

test('consecutive packets for one node are bundled, and a single one is sent unwrapped', () => {
  const sent = bundled([small, small, small, small], ['n1']);
  assert.deepEqual(sent.map(payloads), [[small], [small, small, small]]);
  assert.equal(sent[0], small);
});

test('a large peer message is not bundled', () => {
  const large = { type: 'word', text: 'x'.repeat(1024 * 1024) };
  const sent = bundled([small, large, large, small, small]);
  assert.deepEqual(sent.map(payloads), [[small], [large], [large], [small, small]]);
  assert.deepEqual(sent.slice(0, 3), [small, large, large]);
});

test('bundling and unbundling preserves any message content', () => {
  const values = [`"`, `'`, `\\"`, `\\'`, `'"\\`, '\u2028 \n é 🚀', `{"a":'b'}`, 1e21, null];
  for (const value of values) {
    const bodies = [{ type: 'word', value, [String(value)]: [value] }, small];
    const line = JSON.stringify(bundleBody(bodies));
    assert.deepEqual(payloads(JSON.parse(line)), bodies);
  }
});

test('an append with several entries is encoded as one string, which is cheaper for Maelstrom', () => {
  const entries = [{ index: 1 }, { index: 2 }];
  const append = { type: 'appendRequest', entries };
  const body = bundleBody([append]);
  const received = JSON.parse(JSON.stringify(body));
  assert.equal(typeof received.parts, 'string');
  for (const either of [body, received]) assert.deepEqual(payloads(either), [append]);
});

test('a bundle with malformed parts is rejected', () => {
  for (const parts of [undefined, [], '', '[', '{}', '["x"]', '[{"type":"bundle"}]']) {
    const body = { type: 'bundle', ...(parts === undefined ? {} : { parts }) };
    assert.throws(() => parsePackets(body), /part|bundle/, String(parts));
  }
});
