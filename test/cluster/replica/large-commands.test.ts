/** Large commands on slow links are sent once, and small ones overtake them. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../src/lab/model/time/virtual-clock.ts';
import { type RaftNode, startNode } from '../../../src/library/index.ts';
import { defaultThresholds } from '../../../src/store/tuning/thresholds.ts';
import {
  add,
  leaderAndFollower,
  resultOf,
  type SumMessage,
  submit,
  watch,
  withLeader,
} from '../../replica/replica-cluster.ts';
import { ScriptedFollower } from '../../replica/scripted-follower.ts';
import { ThrottledNetwork } from '../../replica/throttled-network.ts';
import { deepUnless, integrationTest } from '../../support/tiers.ts';

const largeBytes = 900_000;
const large = 'x'.repeat(largeBytes);

type CounterNode = RaftNode<string, void, number>;

interface Cluster {
  readonly clock: VirtualClock;
  readonly network: ThrottledNetwork;
  readonly leader: CounterNode;
  readonly followers: readonly CounterNode[];
}

/** Starts three nodes whose state machine counts commands. Each node's bandwidth is `bytesPerMs`. */
async function startCounterCluster(bytesPerMs: number): Promise<Cluster> {
  const clock = new VirtualClock();
  const network = new ThrottledNetwork(bytesPerMs);
  const names = ['a', 'b', 'c'];
  const create = () => {
    let count = 0;
    return {
      apply: () => ++count,
      query: () => count,
      snapshot: () => count,
      restore: (snapshot: number) => {
        count = snapshot;
      },
    };
  };
  const options = { nodes: names, machine: create, storage: 'memory', network, clock } as const;
  const nodes = await Promise.all(
    names.map((id, seed) =>
      startNode<string, void, number, number>({ ...options, id, seed, timeoutMs: 60_000 }),
    ),
  );
  await clock.advance(2000);
  const leader = nodes.find((node) => node.leader === node.id);
  assert.ok(leader !== undefined);
  network.bytes = 0;
  return { clock, network, leader, followers: nodes.filter((node) => node !== leader) };
}

/** Advances time until all commands finish, and returns the highest latency of a small command during that time. */
async function maxSmallLatencyMs(
  { clock, leader, followers }: Cluster,
  burst: readonly Promise<unknown>[],
): Promise<number> {
  let isOver = false;
  void Promise.all(burst).then(() => {
    isOver = true;
  });
  let slowestMs = 0;
  for (let step = 0; !isOver; step++) {
    assert.ok(step < 3000, 'the burst is done within 30 s');
    for (const node of step % 5 === 0 ? [leader, ...followers] : []) {
      const startMs = clock.now();
      void node.command('small').then(() => {
        slowestMs = Math.max(slowestMs, clock.now() - startMs);
      });
    }
    await clock.advance(10);
  }
  return slowestMs;
}

for (const [bytesPerMs, slowestMs] of [
  [100_000, 100],
  [10_000, 1000],
] as const) {
  deepUnless(bytesPerMs === 100_000)(
    `at ${bytesPerMs / 1000} MB/s large forwarded commands are sent once, and small commands overtake them`,
    async () => {
      const cluster = await startCounterCluster(bytesPerMs);
      const [follower] = cluster.followers;
      const burst = Array.from({ length: 20 }, () => follower?.command(large) ?? Promise.reject());
      const slowest = await maxSmallLatencyMs(cluster, burst);
      // Each command travels to the leader, and from there to both followers.
      const minBytes = 3 * burst.length * largeBytes;
      assert.ok(cluster.network.bytes < 1.05 * minBytes, `${cluster.network.bytes} bytes`);
      assert.ok(slowest < slowestMs, `a small command took ${slowest} ms`);
    },
  );
}

// A node adds a few bytes to each command.
for (const bytes of [15_000, defaultThresholds.batchBytes - 100]) {
  integrationTest(`a command of ${bytes} bytes overtakes a burst of large ones`, async () => {
    const cluster = await startCounterCluster(100_000);
    const [follower] = cluster.followers;
    assert.ok(follower !== undefined);
    const burst = Array.from({ length: 20 }, () => follower.command(large));
    const medium = follower.command('x'.repeat(bytes));
    await maxSmallLatencyMs(cluster, [...burst, medium]);
    assert.ok((await medium) < burst.length / 2, `applied as command number ${await medium}`);
  });
}

integrationTest('after a disconnect, only lost large commands are retransmitted', async () => {
  const cluster = await startCounterCluster(10_000);
  const { network, clock, followers } = cluster;
  const [follower, other] = followers;
  assert.ok(follower !== undefined && other !== undefined);
  const burst = Array.from({ length: 10 }, () => follower.command(large));
  await clock.advance(150);
  for (let time = 0; time < 3; time++) {
    network.isolated.add(other.id);
    await clock.advance(100);
    network.rejoin(other.id);
    await clock.advance(400);
  }
  await maxSmallLatencyMs(cluster, burst);
  await clock.advance(2000);
  const minBytes = 3 * burst.length * largeBytes;
  // Each disconnect may lose the data in flight to the node: at most two commands.
  const maxLostBytes = 3 * 2 * largeBytes;
  assert.ok(network.bytes < 1.05 * minBytes + maxLostBytes, `${network.bytes} bytes`);
  assert.equal(other.status().commitIndex, cluster.leader.status().commitIndex);
});

test('a large command is retransmitted only if a status poll shows that the leader lacks it', async () => {
  const follower = await ScriptedFollower.start(1, new VirtualClock(), 5000);
  await follower.openSession(7);
  await follower.submit(add(1), 60_000);
  await follower.clock.advance(3000);
  const [, command] = follower.forwarded;
  assert.equal(follower.forwarded.length, 2, 'only openSession and the command are forwarded');
  assert.ok(follower.statusPolls.length > 1 && follower.statusPolls.length < 10);
  for (const { id, attempt } of follower.statusPolls) {
    assert.deepEqual({ id, attempt }, { id: command?.id, attempt: command?.attempt });
  }
  await follower.respond(follower.statusPolls[0], { kind: 'unknown', reason: 'compacted' });
  await follower.clock.advance(20);
  assert.equal(follower.forwarded.length, 3);
  assert.notEqual(follower.forwarded[2]?.attempt, command?.attempt);
  follower.stop();
});

test('a large command that times out in the send queue is reported as refused', async () => {
  for (const isStopped of [true, false]) {
    const follower = await ScriptedFollower.start(1, new VirtualClock(), 1_500_000);
    await follower.openSession(7);
    const outcomes = [];
    for (const command of [1, 2, 3]) outcomes.push(await follower.submit(add(command), 500));
    await follower.clock.advance(100);
    assert.equal(
      follower.forwarded.length,
      2,
      'only openSession and the first command are forwarded',
    );
    if (isStopped) follower.stop();
    await follower.clock.advance(1000);
    assert.deepEqual(
      outcomes.map((outcome) => outcome()?.kind),
      ['unknown', 'refused', 'refused'],
    );
    assert.equal(follower.forwarded.length, 2);
    follower.stop();
  }
});

test('a large command that timed out in the send queue does not block later commands', async () => {
  const follower = await ScriptedFollower.start(1, new VirtualClock(), 1_500_000);
  await follower.openSession(7);
  const first = await follower.submit(add(1), 1000);
  const second = await follower.submit(add(2), 300);
  await follower.submit(add(3), 60_000);
  await follower.clock.advance(1050);
  assert.deepEqual([first()?.kind, second()?.kind], ['unknown', 'refused']);
  const commands = follower.forwarded.map(({ command }) => 'command' in command && command.command);
  assert.deepEqual(commands, [false, 1, 3]);
  follower.stop();
});

test('a large command that the leader rejects is not retransmitted on every tick', async () => {
  const follower = await ScriptedFollower.start(1, new VirtualClock(), 5000);
  await follower.openSession(7);
  follower.shouldReject = () => true;
  await follower.submit(add(1), 60_000);
  await follower.clock.advance(1000);
  assert.ok(follower.forwarded.length <= 6, `${follower.forwarded.length} requests in one second`);
  follower.stop();
});

test('a large command is not sent again at once to a leader that has stopped', async () => {
  const follower = await ScriptedFollower.start(1, new VirtualClock(), 5000);
  await follower.openSession(7);
  await follower.submit(add(1), 60_000);
  await follower.respond(follower.forwarded[1], { kind: 'unknown', reason: 'stopped' });
  await follower.clock.advance(100);
  assert.equal(follower.forwarded.length, 2);
  // The scripted leader keeps sending heartbeats, so the command is retried after the timeout.
  await follower.clock.advance(1000);
  assert.equal(follower.forwarded.length, 3);
  follower.stop();
});

test('when polled about a forwarded command, the leader answers "unknown" if it lacks the command, and otherwise waits', async () => {
  const cluster = await withLeader(3);
  const { leader, follower } = leaderAndFollower(cluster);
  cluster.shouldDrop = ({ kind }) => kind === 'appendRequest';
  void follower.replica.submit(add(1), 900);
  await cluster.clock.advance(20);
  const request = cluster.sent.findLast(({ kind }) => kind === 'forwardRequest');
  assert.ok(request?.kind === 'forwardRequest' && request.command.kind === 'command');
  const { from, to, id, attempt, timeoutMs, command } = request;
  const { session, sequence } = command;
  const statusPoll = { kind: 'forwardQuestion', from, to, id, attempt, timeoutMs } as const;
  const responses = (): unknown[] => {
    const found = cluster.sent.splice(0).filter(({ kind }) => kind === 'forwardResponse');
    return found.map((response) => response.kind === 'forwardResponse' && response.outcome.kind);
  };
  responses();
  leader.replica.receive({ ...statusPoll, session, sequence });
  assert.deepEqual(responses(), []);
  leader.replica.receive({ ...statusPoll, session: session + 1, sequence });
  leader.replica.receive({ ...statusPoll, session, sequence: sequence + 1 });
  assert.deepEqual(responses(), ['unknown', 'unknown']);
});

test('when polled about a forwarded command, the leader does not answer "unknown" while its response may be in transit', async () => {
  const cluster = await withLeader(3);
  const { leader, follower } = leaderAndFollower(cluster);
  void follower.replica.submit(add(1), 900, 5000);
  await cluster.clock.advance(20);
  const request = cluster.sent.findLast(({ kind }) => kind === 'forwardRequest');
  assert.ok(request?.kind === 'forwardRequest' && request.command.kind === 'command');
  const { session, sequence } = request.command;
  const responses = (): number => {
    cluster.sent.length = 0;
    leader.replica.receive({ ...request, kind: 'forwardQuestion', session, sequence });
    return cluster.sent.length;
  };
  assert.equal(responses(), 0);
  await cluster.clock.advance(2 * leader.replica.responseTimeoutMs() + 500);
  assert.equal(responses(), 1);
});

/** Options that evict every cached result immediately, as happens to very large results. */
const noResultCache = {
  isLargeResult: (total: number) => total > 100,
  limits: { maxResultBytes: 0 },
};

for (const [size, bytes] of [
  ['small', 8],
  ['large', 5000],
] as const) {
  test(`the large result of a ${size} command is computed locally instead of being sent by the leader`, async () => {
    const cluster = await withLeader(3, noResultCache);
    const { follower } = leaderAndFollower(cluster);
    const small = watch(follower.replica.submit(add(7), 60_000, bytes));
    await cluster.clock.advance(100);
    assert.equal(resultOf(small()), 7);
    // The follower retries its command, because it gets no response for a while.
    cluster.shouldDrop = ({ kind, to }) => kind === 'appendRequest' && to === follower.id;
    cluster.sent.length = 0;
    const large = watch(follower.replica.submit(add(200), 60_000, bytes));
    await cluster.clock.advance(3000);
    assert.equal(large(), undefined);
    cluster.shouldDrop = () => false;
    await cluster.clock.advance(3000);
    assert.equal(resultOf(large()), 207);
    const responses = cluster.sent.flatMap((message) => {
      const outcome = message.kind === 'forwardResponse' ? message.outcome : null;
      return outcome?.kind === 'done' ? [outcome.result.kind] : [];
    });
    assert.ok(responses.length > 0, 'the retried command got a response');
    assert.deepEqual([...new Set(responses)], ['forgotten']);
  });
}

test('a delayed command whose sequence number the session no longer accepts is retried and applied once', async () => {
  const cluster = await withLeader(3, noResultCache);
  const { leader, follower } = leaderAndFollower(cluster);
  const late: SumMessage[] = [];
  cluster.shouldDrop = (message) => message.kind === 'forwardRequest' && late.push(message) > 0;
  const outcome = watch(follower.replica.submit(add(5), 60_000));
  await cluster.clock.advance(5);
  cluster.shouldDrop = () => false;
  // Evicting this cached result makes the session reject all lower sequence numbers.
  assert.equal(resultOf(await submit(cluster, follower, add(7), 20)), 7);
  const [first] = late;
  assert.ok(first !== undefined && late.length === 1);
  leader.replica.receive(first);
  await cluster.clock.advance(50);
  assert.equal(resultOf(outcome()), 12);
});
