/** Checks that a node replies exactly once to each client request line, for any content and any chunk boundaries. */

import assert from 'node:assert/strict';
import { isJsonObject, type Json, parseJson } from '../../../src/machine/json.ts';
import type { Random } from '../../../src/raft/index.ts';
import { peerMessageKinds } from '../../../src/replica/index.ts';
import { FuzzedNode, maxLineBytes } from './fuzzed-node.ts';
import { deepText, jsonText, pick, quoted, randomArray, withProbability } from './generators.ts';
import { fuzz } from './harness.ts';
import { mutateBytes, mutateText, splitBytes } from './mutators.ts';

interface Stream {
  readonly lines: readonly Uint8Array[];
  /** The offsets at which the stream is split into chunks. */
  readonly cuts: readonly number[];
}

fuzz<Stream>({
  name: 'a Maelstrom node sends exactly one reply to each fuzzed client request',
  file: import.meta.url,
  seeds: 8,
  generate(random) {
    let id = 0;
    const lines = Array.from({ length: 25 }, () => randomLine(random, ++id));
    const cuts = splitBytes(random, Buffer.concat(lines)).map((part) => part.length);
    return { lines, cuts: withProbability(random, 0.8) ? cuts : [] };
  },
  async check({ lines, cuts }) {
    const bytes = Buffer.concat(lines);
    const split = await repliesTo(cutAt(bytes, cuts));
    const whole = await repliesTo([bytes]);
    assert.deepEqual(split, whole, 'replies must not depend on chunk boundaries');

    for (const [address, expected] of expectedReplies(bytes)) {
      const replies = split.get(address) ?? [];
      assert.equal(replies.length, expected.length, 'expected one reply per request line');
      for (const code of expected) {
        assert.ok(
          code === null || replies.includes(code),
          `expected a reply with error code ${code}`,
        );
      }
      assert.ok(!replies.includes(13), 'a handler crashed');
    }
    const unsolicited = [...split.keys()].filter((address) => !expectedReplies(bytes).has(address));
    assert.deepEqual(unsolicited, [], 'every reply must match a request');
  },
});

function cutAt(bytes: Buffer, cuts: readonly number[]): Buffer[] {
  let from = 0;
  const parts = cuts.map((length) => {
    from += length;
    return bytes.subarray(from - length, from);
  });
  return [...parts, bytes.subarray(from)];
}

type Replies = Map<string, (number | null)[]>;

function add(replies: Replies, src: string, id: unknown, code: number | null): void {
  const address = JSON.stringify([src, id]);
  replies.set(address, [...(replies.get(address) ?? []), code]);
}

/**
 * Feeds the chunks to a node, and returns each client's replies as error codes (null for success). Also checks that the
 * node still serves requests afterwards.
 */
async function repliesTo(chunks: readonly Uint8Array[]): Promise<Replies> {
  const node = await FuzzedNode.start(['n1']);
  await node.feed(chunks);
  // The last line may lack its newline.
  await node.feed([Buffer.from('\n')]);
  await node.finish();
  const before = node.messages.length;
  node.streamed.send({ type: 'write', msg_id: 901, key: 'k', value: 'still here' }, 'c9');
  await node.finish();
  node.streamed.send({ type: 'read', msg_id: 902, key: 'k' }, 'c9');
  await node.finish();
  const last = node.messages.slice(before).map(({ body }) => body);
  assert.deepEqual(
    last,
    [
      { type: 'write_ok', in_reply_to: 901 },
      { type: 'read_ok', value: 'still here', in_reply_to: 902 },
    ],
    'the node must still serve requests',
  );
  assert.deepEqual(node.halts, [], 'the node must not halt');
  const replies: Replies = new Map();
  for (const { dest, body } of node.messages.slice(1, before)) {
    const code = body.type === 'error' ? Number(body['code']) : null;
    if (code !== null)
      assert.equal(typeof body['text'], 'string', 'an error reply must have a text field');
    // Concurrent requests may take effect in any order, so a missing key or a failed comparison counts as a result.
    const isResult = code === 20 || (code === 22 && !String(body['text']).includes('init'));
    add(replies, dest, body['in_reply_to'], isResult ? null : code);
  }
  await node.end();
  return replies;
}

/** The clients that must get a reply, each with the expected error code, or null if several replies are valid. */
function expectedReplies(bytes: Buffer): Replies {
  const replies: Replies = new Map();
  for (const row of bytes.toString('latin1').split('\n')) {
    const line = Buffer.from(row, 'latin1');
    const text = line.toString('utf8');
    const { value, exceedsLimits } = readOrNull(text);
    if (line.length > 4 * maxLineBytes || !isJsonObject(value) || !isJsonObject(value['body']))
      continue;
    const { src, dest, body } = value;
    if (typeof src !== 'string' || src === '' || typeof dest !== 'string' || dest === '') continue;
    const id = body['msg_id'];
    if (!Number.isSafeInteger(id) || body['in_reply_to'] !== undefined) continue;
    const isUnreadable =
      exceedsLimits || line.length > maxLineBytes || !Buffer.from(text).equals(line);
    add(replies, src, id, isUnreadable ? 12 : codeFor(body));
  }
  return replies;
}

/** The error code that this request must get, or null if several replies are valid. */
function codeFor(body: { readonly [member: string]: Json }): number | null {
  const { type } = body;
  if (typeof type !== 'string' || type === '') return 12;
  if ((peerMessageKinds as readonly string[]).includes(type)) return 12;
  if (type === 'init') return 22;
  const fields = { read: ['key'], write: ['key', 'value'], cas: ['key', 'from', 'to'] };
  const needed = Object.hasOwn(fields, type) ? fields[type as keyof typeof fields] : null;
  if (needed === null) return 10;
  if (needed.some((name) => body[name] === undefined)) return 12;
  const create = body['create_if_not_exists'] ?? false;
  return type === 'cas' && typeof create !== 'boolean' ? 12 : null;
}

/** Parses a line. The sender is identifiable even if the JSON exceeds a node's nesting or number limits. */
function readOrNull(text: string): { readonly value: Json; readonly exceedsLimits: boolean } {
  try {
    return { value: parseJson(text), exceedsLimits: false };
  } catch {
    try {
      return { value: JSON.parse(text), exceedsLimits: true };
    } catch {
      return { value: null, exceedsLimits: false };
    }
  }
}

const tokens = [
  ...['"msg_id":', '"in_reply_to":1', '"src":', '"dest":', '"body":', '"type":', '"read"'],
  ...[
    '"write"',
    '"cas"',
    '"init"',
    '"key":',
    '"value":',
    '"create_if_not_exists":',
    '"voteRequest"',
  ],
];

/** Generates a terminated line: a valid request, a mutated one, or garbage. */
function randomLine(random: Random, id: number): Buffer {
  const end = pick(random, '\n', '\n', '\n', '\r\n', '\n\n');
  const kind = pick(random, 0, 1, 2, 3, 4, 5);
  if (kind === 0) return Buffer.from(`${jsonText(random).slice(0, 9000)}${end}`);
  const line = request(random, id);
  if (kind === 1) return Buffer.from(`${mutateText(random, line, tokens)}${end}`);
  if (kind === 2) return mutateBytes(random, Buffer.from(`${line}${end}`));
  return Buffer.from(`${line}${end}`);
}

function request(random: Random, id: number): string {
  const json = (): string =>
    withProbability(random, 0.4) ? jsonText(random, 2) : pick(random, '1', '"k"');
  const key = withProbability(random, 0.03) ? deepText(random, [490, 498]) : json();
  const type = pick(
    random,
    ...['read', 'write', 'cas', 'read', 'write', 'cas', 'echo', 'init', '__proto__', 'constructor'],
    pick(random, ...peerMessageKinds),
  );
  const create = pick(random, 'true', 'false', 'null', '1');
  const all = [
    `"type":${quoted(random, type)}`,
    `"msg_id":${id}`,
    `"key":${key}`,
    `"value":${json()}`,
    `"from":${json()}`,
    `"to":${json()}`,
    ...randomArray(
      random,
      1,
      () => `"in_reply_to":${pick(random, '1', '"x"', 'null', '1.0')}`,
    ).slice(withProbability(random, 0.2) ? 0 : 1),
    ...randomArray(random, 1, () => `"create_if_not_exists":${create}`),
    ...randomArray(random, 2, () => `${quoted(random, pick(random, '__proto__', 'x'))}:${json()}`),
  ];
  // Usually keep the sender identifiable, however invalid the rest is.
  const members = all.filter((_, at) => at === 1 || withProbability(random, 0.95));
  const src = JSON.stringify(pick(random, 'c1', 'c2', 'n1', '__proto__', '\ud800', 'é'));
  return `{"src":${src},"dest":"n1","body":{${members.join(',')}}}`;
}
