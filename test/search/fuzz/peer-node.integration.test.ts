/**
 * A node that gets invalid messages from its peers does not halt, prints only valid messages, and
 * passes no malformed message to its core.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { parseJson } from '../../../src/machine/json.ts';
import type { Body } from '../../../src/maelstrom/message.ts';
import { unseal } from '../../../src/maelstrom/transport/envelope.ts';
import { createRandom, type Fields, nextInteger, type Random } from '../../../src/raft/index.ts';
import { parsePeerMessage, peerMessageKinds } from '../../../src/replica/index.ts';
import { parsePacket } from '../../../src/replica/relaying/packet-fields.ts';
import { linKvWireFormat } from '../../maelstrom/lin-kv-formats.ts';
import { peerMessageFields } from '../../replica/message-fields.ts';
import { FuzzedNode, maxLineBytes } from './fuzzed-node.ts';
import { deepText, jsonText, pick, withProbability } from './generators.ts';
import { fuzz } from './harness.ts';
import { mutateAnywhere } from './mutators.ts';
import { randomPeerMessage } from './peer-grammar.ts';

const peers = ['n2', 'n3'];

/** An input line from a peer or a client, or a delay in milliseconds before the next line. */
type InputEvent = string | number;

/** Generates partly valid input, with pauses that let the node start elections. */
function randomInputEvents(random: Random, length: number): InputEvent[] {
  return Array.from({ length }, (_, at) => {
    if (withProbability(random, 0.05)) return pick(random, 10, 50, 400);
    if (withProbability(random, 0.08)) return clientLine(random, at);
    // Increase the term over time. Otherwise an early message with a high term would make all later ones stale.
    return peerLine(random, Math.floor(at / 20));
  });
}

function peerLine(random: Random, term: number): string {
  const { kind, fields } = randomPeerMessage(random, term);
  const message = { kind, ...fields } as Parameters<typeof peerMessageFields>[0];
  let body: unknown = { ...peerMessageFields(message) };
  if (withProbability(random, 0.3)) body = mutateAnywhere(random, body);
  const src = withProbability(random, 0.97)
    ? pick(random, ...peers)
    : pick(random, 'c1', 'n1', 'n4');
  // An unreadable snapshot legitimately halts a node, like an unreadable disk.
  const { offset, data, isLast } = peerMessageFields(message);
  const part = kind === 'snapshotRequest' ? { offset, data, isLast } : {};
  return lineOf(src, { ...(body as object), ...part, type: kind });
}

function lineOf(src: string, body: object): string {
  return `${JSON.stringify({ src, dest: 'n1', body })}\n`;
}

function clientLine(random: Random, at: number): string {
  const value = withProbability(random, 0.3) ? deepText(random, [490, 495]) : jsonText(random, 2);
  const body = `"type":"write","msg_id":${100 + at},"key":1,"value":${value}`;
  return `{"src":"c1","dest":"n1","body":{${body}}}\n`;
}

function canParse(kind: string, src: string, body: Fields): boolean {
  if (!(peerMessageKinds as readonly string[]).includes(kind)) return false;
  try {
    parsePeerMessage<unknown, unknown>(src, 'n1', { ...body, type: kind }, linKvWireFormat);
    return true;
  } catch {
    return false;
  }
}

/** Whether a peer can parse everything in a message. */
function canParseAll(src: string, body: Body): boolean {
  const packet = parsePacket(body);
  return packet.kind === 'probe' || unseal(src, 'n1', packet.payload, linKvWireFormat).length > 0;
}

/** Counts the lines that are well-formed peer messages. Only those may reach the replica. */
function countParsable(lines: readonly string[]): number {
  return lines.filter((line) => {
    if (Buffer.byteLength(line) > maxLineBytes + 1) return false;
    let message: { readonly src: string; readonly body: Fields };
    try {
      message = parseJson(line) as unknown as typeof message;
    } catch {
      return false;
    }
    const { src, body } = message;
    if (!peers.includes(src) || body['in_reply_to'] !== undefined) return false;
    return canParse(String(body['type']), src, body);
  }).length;
}

async function runNode(events: readonly InputEvent[]): Promise<FuzzedNode> {
  const node = await FuzzedNode.start(['n1', ...peers]);
  for (const event of events) {
    if (typeof event === 'number') await node.clock.advance(event);
    else node.streamed.write(event);
  }
  await node.clock.advance(0);
  return node;
}

fuzz<InputEvent[]>({
  name: 'a node survives inconsistent messages from its peers',
  file: import.meta.url,
  seeds: 8,
  generate: (random) => randomInputEvents(random, 400),
  async check(events) {
    const node = await runNode(events);
    const lines = events.filter((it) => typeof it === 'string');
    assert.deepEqual(node.halts, [], 'the node must not halt');
    assert.equal(
      node.received,
      countParsable(lines),
      'exactly the well-formed messages must reach the replica',
    );

    node.streamed.send({ type: 'read', msg_id: 99, key: 1 });
    await node.finish();
    const { messages } = node;
    // Past the maximum term, a node's messages are invalid. Only a Byzantine peer can cause that.
    const hasMaxTerm = lines.some((line) => line.includes(String(Number.MAX_SAFE_INTEGER)));
    const replies = messages.filter(({ body }) => body['in_reply_to'] === 99);
    assert.equal(replies.length, 1, 'the node must still reply to clients');
    assert.deepEqual(node.halts, [], 'the node must not halt');
    for (const { src, dest, body } of messages) {
      if (dest.startsWith('c')) assert.notEqual(body['code'], 13, 'a handler crashed');
      else if (!peers.includes(dest)) assert.fail('the node sent a message to an unknown peer');
      else
        assert.ok(
          hasMaxTerm || canParseAll(src, body as Body),
          'peers must be able to parse the message',
        );
    }
    await node.end();
  },
});

test('fuzzed peers drive a node into every role, and trigger every reason for dropping a message', async () => {
  const [roles, drops] = [new Set<string>(), new Set<string>()];
  let malformed = 0;
  for (let seed = 1; seed <= 30; seed++) {
    const node = await runNode(randomInputEvents(createRandom(seed), 400));
    for (const role of node.roles) roles.add(role);
    for (const reason of node.drops) drops.add(reason);
    malformed += node.malformed;
    await node.end();
  }
  assert.deepEqual([...roles].sort(), ['candidate', 'follower', 'leader', 'preCandidate']);
  assert.deepEqual([...drops].sort(), ['impossible', 'leaderIsAlive', 'stale']);
  assert.ok(malformed > 100, `only ${malformed} messages were malformed`);
});

test('rejected peer messages do not leak memory', async () => {
  setFlagsFromString('--expose-gc');
  const collect: () => void = runInNewContext('gc');
  const node = await FuzzedNode.start(['n1', ...peers]);
  const random = createRandom(1);
  const body = { prevIndex: 1, entries: Array.from({ length: 20 }, () => ({ kind: 'noop' })) };
  const feed = async (count: number): Promise<number> => {
    for (let at = 0; at < count; at++) {
      const type = pick(random, 'appendRequest', 'snapshotRequest', 'forwardRequest', 'x');
      node.streamed.send(
        { ...body, type, term: -nextInteger(random, 1, 9) },
        pick(random, ...peers),
      );
      node.streamed.write(pick(random, '{', 'null\n', '\u0000\n', '[[[[\n'));
      if (at % 500 === 0) await node.clock.advance(0);
    }
    await node.clock.advance(0);
    collect();
    return process.memoryUsage().heapUsed;
  };
  const before = await feed(2000);
  const grown = (await feed(8000)) - before;
  assert.ok(grown < 2_000_000, `8000 rejected messages grew the heap by ${grown} bytes`);
  await node.end();
});
