/** Tests when an outbox sends a message, and what that means for the latency and cost of a cluster. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import type { Body } from '../../src/maelstrom/message.ts';
import { partsOf } from '../../src/maelstrom/transport/envelope.ts';
import { Peers } from '../../src/maelstrom/transport/peers.ts';
import { asNodeId } from '../../src/raft/index.ts';
import type { PeerMessage } from '../../src/replica/index.ts';
import { jsonPeerFormat } from '../../src/replica/parse-peer-message.ts';
import { type TimedReply, VirtualCluster } from './virtual-cluster.ts';

/** The fields that messages must have, but that do not decide when they leave. */
const defaultFields = {
  term: 1,
  id: 1,
  matchIndex: 0,
  priority: 1,
  data: [],
  outcome: { kind: 'refused', reason: 'notLeader' },
};

/** The transport of node n1, which records what it sends to n2. */
class Sender {
  readonly clock = new VirtualClock();
  /** The message kinds of each batch, by the time at which it left. */
  readonly batches = new Map<number, string[]>();
  readonly #transport: Peers<unknown, unknown>;
  #attempts = 0;

  constructor(clusterSize = 5, electionTimeoutMs = 1000) {
    const sendLine = (_to: string, body: Body): void => {
      const parts = body.type === 'bundle' ? (partsOf(body) as Body[]) : [body];
      const kinds = this.batches.getOrInsert(this.clock.now(), []);
      kinds.push(...parts.map(({ type }) => type));
    };
    this.#transport = new Peers({
      id: asNodeId('n1'),
      nodes: Array.from({ length: clusterSize }, (_, at) => asNodeId(`n${at + 1}`)),
      clock: this.clock,
      incarnation: 0,
      isRelaying: false,
      format: jsonPeerFormat({ parseCommand: (value) => value, parseResult: (value) => value }),
      sendLine,
      onMessage() {},
      onLost() {},
      electionTimeoutMs: () => electionTimeoutMs,
    });
  }

  get times(): number[] {
    return [...this.batches.keys()];
  }

  send(kind: string, fields: object = {}): void {
    const message = { ...defaultFields, kind, from: 'n1', to: 'n2', ...fields };
    this.#transport.send(message as unknown as PeerMessage<unknown, unknown>);
    this.#endTurnSoon();
  }

  receive(type: string, fields: object): void {
    this.#transport.receive(asNodeId('n2'), { ...defaultFields, type, ...fields } as Body);
    this.#endTurnSoon();
  }

  #endTurnSoon(): void {
    this.clock.defer(() => this.#transport.flush());
  }

  /** Forwards a command every millisecond. Attempts are numbered from 1. */
  async forward(count: number): Promise<void> {
    for (let at = 0; at < count; at++) {
      this.send('forwardRequest', { attempt: ++this.#attempts });
      await this.clock.advance(1);
    }
  }
}

test('a message to an idle peer leaves at once, however many came before it', async () => {
  const sender = new Sender();
  for (let attempt = 1; attempt <= 100; attempt++) {
    await sender.forward(1);
    sender.receive('forwardResponse', { attempt });
  }
  assert.deepEqual(
    sender.times,
    Array.from({ length: 100 }, (_, at) => at),
  );
});

test('messages accumulate while a batch is unanswered, and leave with its response', async () => {
  const sender = new Sender();
  await sender.forward(3);
  sender.receive('forwardResponse', { attempt: 1 });
  await sender.clock.advance(100);
  assert.deepEqual(
    [...sender.batches],
    [
      [0, ['forwardRequest']],
      [3, ['forwardRequest', 'forwardRequest']],
    ],
  );
});

test('each unanswered batch lengthens the delay of the next one by 1 ms per peer', async () => {
  const sender = new Sender(5);
  await sender.forward(45);
  assert.deepEqual(sender.times, [0, 4, 12, 24, 40]);
});

test('a silent peer gets a batch every quarter of the election timeout', async () => {
  const sender = new Sender(5, 140);
  await sender.forward(5000);
  const gaps = sender.times.slice(1).map((ms, at) => ms - (sender.times[at] ?? 0));
  assert.equal(Math.max(...gaps), 35);
  assert.equal(gaps.at(-1), 35);
});

test('one response ends the delay after any number of lost batches', async () => {
  const sender = new Sender();
  await sender.forward(20_000);
  await sender.clock.advance(1000);
  await sender.forward(1);
  sender.receive('forwardResponse', { attempt: 20_001 });
  await sender.forward(1);
  assert.deepEqual(sender.times.slice(-2), [21_000, 21_001]);
});

test('a response to a forwarded request waits only if several batches are unanswered', async () => {
  const sender = new Sender(5);
  await sender.forward(1);
  sender.send('forwardResponse');
  await sender.forward(4);
  sender.send('forwardResponse');
  await sender.clock.advance(100);
  assert.deepEqual(sender.times, [0, 1, 9]);
});

test('acknowledgements, elections and snapshots never wait, and take queued messages along', async () => {
  for (const kind of ['appendResponse', 'preVoteRequest', 'voteResponse', 'snapshotRequest']) {
    const sender = new Sender();
    await sender.forward(2);
    sender.send(kind);
    await sender.clock.advance(0);
    assert.deepEqual(sender.batches.get(2), ['forwardRequest', kind]);
  }
});

test("a leader's response to a follower waits for an unanswered append only in a large cluster", async () => {
  for (const [size, sentMs] of [
    [7, 1],
    [8, 7],
  ] as const) {
    const sender = new Sender(size);
    sender.send('appendRequest', { prevIndex: 0, entries: [] });
    await sender.clock.advance(1);
    sender.send('forwardResponse');
    await sender.clock.advance(100);
    assert.deepEqual(sender.times, [0, sentMs]);
  }
});

test('a batch has only the last of several heartbeats', async () => {
  const sender = new Sender();
  for (const round of [1, 2, 3]) sender.send('heartbeatRequest', { round });
  await sender.clock.advance(1);
  assert.deepEqual([...sender.batches], [[0, ['heartbeatRequest']]]);
});

test('a leader of 25 nodes spaces its broadcasts, but not its responses', async () => {
  const sender = new Sender(25);
  sender.send('heartbeatRequest', { round: 1 });
  await sender.clock.advance(1);
  sender.receive('heartbeatResponse', { round: 1 });
  sender.send('forwardResponse');
  await sender.clock.advance(1);
  sender.send('heartbeatRequest', { round: 2 });
  await sender.clock.advance(100);
  assert.deepEqual(sender.times, [0, 1, 72]);
});

for (const size of [3, 5]) {
  test(`a client of ${size} nodes that waits for each reply waits only for the network`, async () => {
    const latencyMs = 0.125;
    const cluster = await VirtualCluster.start(size, {
      meanMs: latencyMs,
      distribution: 'constant',
    });
    const writes: TimedReply[] = [];
    const client = async (node: string): Promise<void> => {
      while (writes.length < 200) writes.push(await cluster.write(node, 1, writes.length));
    };
    await Promise.all([client(cluster.followers[0] ?? ''), cluster.clock.advance(20_000)]);
    assert.ok(writes.every(({ body }) => body?.type === 'write_ok'));
    // A write at a follower takes four hops. It may also wait for the response to a heartbeat.
    const hops = writes.map(({ tookMs }) => tookMs / latencyMs).sort((a, b) => a - b);
    assert.equal(Math.round(hops[100] ?? 0), 4);
    assert.ok(Math.max(...hops) <= 6, `${Math.max(...hops)} hops`);
  });
}

/** Sends writes and reads to all nodes in turn, and returns the cost per operation and the longest latency. */
async function runAtRate(
  latencyMs: number,
  perSecond: number,
): Promise<{ readonly messages: number; readonly maxMs: number }> {
  const cluster = await VirtualCluster.start(3, { meanMs: latencyMs, distribution: 'constant' });
  await cluster.clock.advance(10_000);
  await cluster.askAndWait(cluster.leader, { type: 'write', key: 1, value: 0 });
  const before = cluster.messages;
  const pending: Promise<TimedReply>[] = [];
  for (let count = 0; count < 1000; count++) {
    const name = cluster.names[count % 3] ?? '';
    pending.push(count % 2 === 0 ? cluster.write(name, 1, count) : cluster.read(name, 1));
    await cluster.clock.advance(1000 / perSecond);
  }
  await cluster.clock.advance(20 * latencyMs);
  const messages = (cluster.messages - before) / pending.length;
  await cluster.clock.advance(5000);
  const replies = await Promise.all(pending);
  assert.ok(replies.every(({ body }) => body?.type.endsWith('_ok')));
  // When the load begins on a slow network, the relay layer may check a link once, which delays a few requests.
  const steady = replies.slice(latencyMs > 100 ? perSecond : 0);
  return { messages, maxMs: Math.max(...steady.map(({ tookMs }) => tookMs)) };
}

test('batches grow with the load, so an operation costs less than one message', async () => {
  const { messages, maxMs } = await runAtRate(0.5, 10_000);
  assert.ok(messages < 1, `${messages} messages per operation`);
  assert.ok(maxMs < 10, `the slowest request took ${maxMs} ms`);
});

for (const latencyMs of [100, 300]) {
  test(`at a latency of ${latencyMs} ms, batches are pipelined`, async () => {
    const { messages, maxMs } = await runAtRate(latencyMs, 100);
    assert.ok(messages < 3, `${messages} messages per operation`);
    // A write at a follower takes four hops. Without pipelining, two of them could each wait for a round trip.
    assert.ok(maxMs < 5.5 * latencyMs, `the slowest request took ${maxMs} ms`);
  });
}
