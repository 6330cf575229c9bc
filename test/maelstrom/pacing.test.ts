/** Tests which peer messages `PacingTransport` sends immediately, and which it delays for batching. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import { PacingTransport } from '../../src/maelstrom/transport/pacing.ts';
import { asNodeId, type NodeId, type PeerMessage } from '../../src/replica/index.ts';

const [n1, n2, n3, n4, n5] = ['n1', 'n2', 'n3', 'n4', 'n5'].map((name) => asNodeId(name)) as [
  NodeId,
  NodeId,
  NodeId,
  NodeId,
  NodeId,
];

interface SentMessage {
  readonly to: NodeId;
  readonly kind: string;
  readonly atMs: number;
}

class PacedSender {
  readonly clock = new VirtualClock();
  readonly sent: SentMessage[] = [];
  unreachable: NodeId | null = null;
  load = 0;
  roundTripMs = 0;
  readonly pacing: PacingTransport<string, string>;

  constructor(peers: readonly NodeId[] = [n2, n3, n4, n5]) {
    this.pacing = new PacingTransport(
      {
        reaches: (peer) => peer !== this.unreachable,
        send: ({ to, kind }) => this.sent.push({ to, kind, atMs: this.clock.now() }),
        stop() {},
      },
      {
        clock: this.clock,
        peers,
        cpuLoad: () => this.load,
        roundTripMs: () => this.roundTripMs,
      },
    );
  }

  send(kind: string, to: NodeId): void {
    const fields = { term: 1, index: 1, sequence: 1, result: { kind: 'accepted' }, entries: [] };
    this.pacing.send({ kind, from: n1, to, ...fields } as unknown as PeerMessage<string, string>);
  }

  /** Sends a request to a node every millisecond. */
  async sendRequests(count: number, to: NodeId = n2): Promise<void> {
    for (let at = 0; at < count; at++) {
      this.send('forwardRequest', to);
      await this.clock.advance(1);
    }
  }
}

test('pacing: an idle node sends each message immediately', async () => {
  const paced = new PacedSender();
  for (let count = 1; count <= 50; count++) {
    const kind = ['appendRequest', 'appendResponse', 'forwardRequest', 'commitHint'][count % 4];
    paced.send(kind ?? '', n5);
    await paced.clock.advance(0);
    assert.equal(paced.sent.length, count);
    await paced.clock.advance(20);
  }
});

test('pacing: a busy node sends a batch every 10 ms, or every 35 ms under high CPU load', async () => {
  const paced = new PacedSender();
  for (const [load, spacingMs] of [
    [0, 10],
    [0.6, 10],
    [1, 35],
    [0.7, 22.5],
  ] as const) {
    paced.load = load;
    await paced.sendRequests(200);
    paced.sent.length = 0;
    await paced.sendRequests(700);
    const batches = new Set(paced.sent.map(({ atMs }) => atMs)).size;
    const expected = 700 / spacingMs;
    assert.ok(Math.abs(batches - expected) <= 5, `${batches} batches at CPU load ${load}`);
    assert.ok(paced.sent.length >= 660, 'messages do not accumulate in the queue');
  }
});

test('pacing: the batch interval grows with the cluster size and the round-trip time', async () => {
  for (const [size, roundTripMs, spacingMs] of [
    [7, 350, 10],
    [3, 400, 60],
    [7, 1000, 310],
    [25, 0, 82],
    [25, 500, 160],
    [25, 60_000, 310],
  ] as const) {
    const paced = new PacedSender(
      Array.from({ length: size - 1 }, (_, at) => asNodeId(`n${at + 2}`)),
    );
    paced.roundTripMs = roundTripMs;
    await paced.sendRequests(1000);
    paced.sent.length = 0;
    await paced.sendRequests(3000);
    const batches = new Set(paced.sent.map(({ atMs }) => atMs)).size;
    assert.ok(
      Math.abs(batches - 3000 / spacingMs) <= 2,
      `${batches} batches at a round trip of ${roundTripMs} ms`,
    );
  }
});

test('pacing: a response is delayed briefly, and is sent with other queued messages', async () => {
  const paced = new PacedSender();
  await paced.sendRequests(100, n3);
  paced.sent.length = 0;
  const startMs = paced.clock.now();
  paced.send('forwardResponse', n2);
  paced.send('forwardResponse', n2);
  await paced.clock.advance(4);
  assert.deepEqual(
    paced.sent.filter(({ to }) => to === n2).map(({ kind }) => kind),
    ['forwardResponse', 'forwardResponse'],
  );
  const [first] = paced.sent.filter(({ to }) => to === n2);
  assert.ok((first?.atMs ?? 0) > startMs, 'the response was delayed');
});

test('pacing: election messages are never delayed', async () => {
  const paced = new PacedSender();
  await paced.sendRequests(100);
  for (const kind of ['preVoteRequest', 'voteRequest', 'voteResponse', 'timeoutNow']) {
    paced.sent.length = 0;
    paced.send(kind, n4);
    await paced.clock.advance(0);
    assert.ok(paced.sent.some((message) => message.kind === kind));
  }
});

test('pacing: a batch goes to a reachable majority first, and to the other followers later', async () => {
  const paced = new PacedSender();
  const firstRecipients = async (): Promise<NodeId[]> => {
    await paced.sendRequests(100);
    await paced.clock.advance(15);
    paced.sent.length = 0;
    for (const to of [n2, n3, n4, n5]) paced.send('appendRequest', to);
    await paced.clock.advance(40);
    const appends = paced.sent.filter(({ kind }) => kind === 'appendRequest');
    assert.equal(appends.length, 4, 'every follower gets the append');
    const firstMs = appends[0]?.atMs;
    return appends.filter(({ atMs }) => atMs === firstMs).map(({ to }) => to);
  };
  assert.deepEqual(await firstRecipients(), [n2, n3]);
  paced.unreachable = n2;
  assert.deepEqual(await firstRecipients(), [n3, n4]);
});
