import assert from 'node:assert/strict';
import { afterEach, test } from 'node:test';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import { parseJson } from '../../src/machine/json.ts';
import { serveLinKv } from '../../src/maelstrom/lin-kv.ts';
import type { Body } from '../../src/maelstrom/message.ts';
import type { MaelstromNode } from '../../src/maelstrom/node.ts';
import { partsOf } from '../../src/maelstrom/transport/envelope.ts';
import { MemoryStore } from '../../src/persistence/memory.ts';
import { type Clock, realClock } from '../../src/replica/index.ts';
import { hangMs } from '../support/process.ts';
import { flushEvents, StreamedNode } from './streams.ts';

const malformed: string[] = [];

/** A clock without ticks, so that no node campaigns, however slow the machine is. */
const withoutTicks: Clock = { ...realClock, every: () => () => {} };

function linKv(node: MaelstromNode, clock: Clock, requestTimeoutMs: number): void {
  serveLinKv(node, {
    createStore: () => new MemoryStore(),
    clock,
    seed: 1,
    requestTimeoutMs,
    observer: { onMalformedPeerMessage: (from, fault) => malformed.push(`${from}: ${fault}`) },
  });
}

const running: StreamedNode[] = [];

afterEach(() => {
  for (const node of running.splice(0)) node.end();
});

async function start(
  nodeIds: readonly string[],
  clock: Clock = realClock,
  requestTimeoutMs = hangMs,
): Promise<StreamedNode> {
  const setUp = (node: MaelstromNode): void => linKv(node, clock, requestTimeoutMs);
  const node = await StreamedNode.initialized(setUp, {}, nodeIds);
  running.push(node);
  return node;
}

/** A single-node cluster, which needs no peers for a quorum. */
const startSingleNode = (): Promise<StreamedNode> => start(['n1']);

/** One node of three, whose peers never respond. */
const startWithoutPeers = (clock: Clock, requestTimeoutMs?: number): Promise<StreamedNode> =>
  start(['n1', 'n2', 'n3'], clock, requestTimeoutMs);

test('lin-kv replies to read, write and cas with exactly the expected fields and error codes', async () => {
  const node = await startSingleNode();
  const absent = await node.ask({ type: 'read', key: 1 });
  assert.deepEqual([absent.type, absent['code']], ['error', 20]);
  assert.equal((await node.ask({ type: 'cas', key: 1, from: 0, to: 1 }))['code'], 20);
  assert.deepEqual(await node.ask({ type: 'write', key: 1, value: 3, msg_id: 9 }), {
    type: 'write_ok',
    in_reply_to: 9,
  });
  assert.deepEqual(await node.ask({ type: 'read', key: 1, msg_id: 10 }), {
    type: 'read_ok',
    value: 3,
    in_reply_to: 10,
  });
  assert.equal((await node.ask({ type: 'cas', key: 1, from: 4, to: 5 }))['code'], 22);
  assert.deepEqual(await node.ask({ type: 'cas', key: 1, from: 3, to: 5, msg_id: 12 }), {
    type: 'cas_ok',
    in_reply_to: 12,
  });
  assert.equal((await node.ask({ type: 'read', key: 1 }))['value'], 5);
});

test('cas with create_if_not_exists creates a missing key', async () => {
  const node = await startSingleNode();
  const cas = { type: 'cas', key: 'k', from: 0, to: 1, create_if_not_exists: true };
  assert.equal((await node.ask(cas)).type, 'cas_ok');
  assert.equal((await node.ask(cas))['code'], 22);
  assert.equal((await node.ask({ ...cas, create_if_not_exists: 'yes' }))['code'], 12);
});

test('lin-kv accepts any JSON as keys and values, and returns it unchanged', async () => {
  const node = await startSingleNode();
  const values = [
    'null',
    '""',
    '[1,[2,{"a":null}]]',
    '{"__proto__":{"x":1}}',
    '9007199254740993',
    '1.0',
    '1e400',
    `"${'x'.repeat(100_000)}"`,
  ];
  for (const [position, value] of values.entries()) {
    const id = 100 + 2 * position;
    const request = (type: string, msgId: number, more: string): string =>
      `{"src":"c1","dest":"n1","body":{"type":"${type}","msg_id":${msgId},"key":${value}${more}}}\n`;
    node.write(request('write', id, `,"value":${value}`));
    assert.equal((await node.next()).body.type, 'write_ok', value.slice(0, 50));
    node.write(request('read', id + 1, ''));
    await node.next();
    const line = node.writes.join('').trimEnd().split('\n').at(-1);
    const isEchoed = [',', '}'].some((end) => line?.includes(`"value":${value}${end}`));
    assert.ok(isEchoed, value.slice(0, 50));
  }
});

test('a lin-kv request with a missing field gets error 12 and changes nothing', async () => {
  const node = await startSingleNode();
  for (const body of [
    { type: 'read' },
    { type: 'write', key: 1 },
    { type: 'write', value: 1 },
    { type: 'cas', key: 1, to: 2 },
    { type: 'cas', key: 1, from: 2 },
    { type: 'write', key: 1, value: 'x'.repeat(9 * 1024 * 1024) },
  ]) {
    assert.equal((await node.ask(body))['code'], 12, JSON.stringify(body).slice(0, 60));
  }
  assert.equal((await node.ask({ type: 'read', key: 1 }))['code'], 20);
});

test('a value nested too deeply for peer messages is rejected by the receiving node', async () => {
  const node = await startSingleNode();
  const nested = (levels: number): string => `${'['.repeat(levels)}${']'.repeat(levels)}`;
  const write = async (id: number, value: string): Promise<unknown> => {
    const body = `{"type":"write","msg_id":${id},"key":1,"value":${value}}`;
    node.write(`{"src":"c1","dest":"n1","body":${body}}\n`);
    return (await node.next()).body['code'];
  };
  assert.equal(await write(100, nested(484)), undefined);
  assert.equal(await write(101, nested(485)), 12);
  const entry = `{"command":{"command":{"key":1,"value":${nested(484)}}}}`;
  const relay = `{"type":"relay","message":{"entries":[${entry}]}}`;
  parseJson(`{"src":"n1","dest":"n2","body":${relay}}`);
  parseJson(`[${relay}]`); // with the extra nesting of a bundle
});

test('a node without a leader returns a definite error before the deadline', async () => {
  const clock = new VirtualClock();
  const node = await startWithoutPeers(clock, 200);
  const reply = node.ask({ type: 'write', key: 1, value: 1 });
  await clock.advance(199);
  assert.ok(
    !node.messages.some(({ body }) => body.type === 'error'),
    'the node waits for a leader until the deadline',
  );
  await clock.advance(1);
  const { type, code } = await reply;
  assert.deepEqual([type, code], ['error', 11]);
});

test('peer messages with impossible contents are dropped and counted; the node keeps serving', async () => {
  const node = await startSingleNode();
  const append = {
    type: 'appendRequest',
    term: 9,
    prevIndex: 0,
    prevTerm: 0,
    entries: [],
    electionTicks: 30,
    commitIndex: 0,
    round: 1,
  };
  malformed.length = 0;
  const bad: [body: object, from: string][] = [
    [append, 'c1'],
    [append, 'n9'],
    [append, 'n1'],
  ];
  for (const [body, from] of bad) node.send(body, from);
  await flushEvents();
  assert.equal(malformed.length, bad.length);
  const reply = await node.ask(append);
  assert.equal(reply['code'], 12, 'a peer message with a msg_id gets an error reply');
  assert.equal((await node.ask({ type: 'write', key: 1, value: 1 })).type, 'write_ok');

  const cluster = await startWithoutPeers(withoutTicks);
  malformed.length = 0;
  const invalidBodies: object[] = [
    { ...append, prevIndex: -1 },
    { ...append, term: undefined },
    { ...append, entries: [{ kind: 'command', index: 1, term: 9, bytes: 1, command: 'what?' }] },
    { ...append, entries: [{ kind: 'noop', index: 5, term: 9, bytes: 0 }] },
    { type: 'voteResponse', term: 'x', granted: true },
    { type: 'forwardRequest', id: 1, attempt: 1, timeoutMs: 5 },
    { type: 'forwardRequest', id: 1, attempt: 1, timeoutMs: 5, command: { kind: 'query' } },
    { type: 'forwardResponse', id: 1, attempt: 1, outcome: { kind: 'refused', reason: 'mood' } },
    { type: 'forwardResponse', id: 1, attempt: 1, outcome: { kind: 'done', index: 1 } },
    {
      type: 'forwardResponse',
      id: 1,
      attempt: 1,
      outcome: { kind: 'done', index: 1, result: { kind: 'written' } },
    },
  ];
  for (const body of invalidBodies) cluster.send(body, 'n2');
  await flushEvents();
  assert.equal(malformed.length, invalidBodies.length);
  cluster.send({ ...append, term: 3 }, 'n2');
  // The node has a leader now, and asks it for a session.
  let sentBody = (await cluster.next()).body;
  while (sentBody.type !== 'bundle') sentBody = (await cluster.next()).body;
  const types = partsOf(sentBody as Body).map((part) => (part as Body).type);
  assert.deepEqual(types, ['forwardRequest', 'appendResponse'], 'a valid append gets a response');
});

test('a node that is not the leader rejects a forwarded request', async () => {
  const node = await startWithoutPeers(withoutTicks);
  const command = { kind: 'openSession', owner: { node: 'n2', life: 1 } };
  node.send({ type: 'forwardRequest', id: 7, attempt: 2, command, timeoutMs: 500 }, 'n2');
  const { body, dest } = await node.next();
  assert.equal(dest, 'n2');
  assert.deepEqual(body, {
    type: 'forwardResponse',
    id: 7,
    attempt: 2,
    outcome: { kind: 'refused', reason: 'notLeader' },
  });
});

test('a node never sends to an ID outside node_ids, even if a peer lists it as a member', async () => {
  const clock = new VirtualClock();
  const node = await startWithoutPeers(clock);
  const membership = { voters: ['n1', 'n8'], outgoing: ['n9'], learners: [] };
  const snapshot = { index: 4, term: 1, membership: { index: 4, membership } };
  const data = Buffer.from('sessions1\u0001\0\0').toString('base64');
  const part = { term: 4, round: 4, snapshot, offset: 0, data, isLast: true };
  node.send({ type: 'snapshotRequest', ...part }, 'n2');
  await clock.advance(2000);
  assert.ok(node.messages.some(({ body }) => JSON.stringify(body).includes('installed')));
  const others = new Set(node.messages.map(({ dest }) => dest));
  assert.deepEqual([...others].sort(), ['c1', 'n2', 'n3']);
});
