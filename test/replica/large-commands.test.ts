/** Large commands on slow links are sent once, and small ones overtake them. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import { type RaftNode, startNode } from '../../src/library/index.ts';
import { defaultThresholds } from '../../src/store/tuning/thresholds.ts';
import { deepUnless, integrationTest } from '../support/tiers.ts';
import {
  add,
  leaderAndFollower,
  resultOf,
  type SumMessage,
  submit,
  watch,
  withLeader,
} from './replica-cluster.ts';
import { ScriptedFollower } from './scripted-follower.ts';
import { ThrottledNetwork } from './throttled-network.ts';

const largeBytes = 900_000;
const large = 'x'.repeat(largeBytes);

type CountNode = RaftNode<string, void, number>;

interface Cluster {
  readonly clock: VirtualClock;
  readonly network: ThrottledNetwork;
  readonly leader: CountNode;
  readonly followers: readonly CountNode[];
}

/** Starts three nodes whose state machine counts commands. Each node's bandwidth is `bytesPerMs`. */
async function startCounts(bytesPerMs: number): Promise<Cluster> {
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
async function slowestSmall(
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
      const cluster = await startCounts(bytesPerMs);
      const [follower] = cluster.followers;
      const burst = Array.from({ length: 20 }, () => follower?.command(large) ?? Promise.reject());
      const slowest = await slowestSmall(cluster, burst);
      // Each command travels to the leader, and from there to both followers.
      const leastBytes = 3 * burst.length * largeBytes;
      assert.ok(cluster.network.bytes < 1.05 * leastBytes, `${cluster.network.bytes} bytes`);
      assert.ok(slowest < slowestMs, `a small command took ${slowest} ms`);
    },
  );
}

// A node adds a few bytes to each command.
for (const bytes of [15_000, defaultThresholds.batchBytes - 100]) {
  integrationTest(`a command of ${bytes} bytes overtakes a burst of large ones`, async () => {
    const cluster = await startCounts(100_000);
    const [follower] = cluster.followers;
    assert.ok(follower !== undefined);
    const burst = Array.from({ length: 20 }, () => follower.command(large));
    const medium = follower.command('x'.repeat(bytes));
    await slowestSmall(cluster, [...burst, medium]);
    assert.ok((await medium) < burst.length / 2, `applied as command number ${await medium}`);
  });
}

integrationTest('after a disconnect, only lost large commands are retransmitted', async () => {
  const cluster = await startCounts(10_000);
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
  await slowestSmall(cluster, burst);
  await clock.advance(2000);
  const leastBytes = 3 * burst.length * largeBytes;
  // Each disconnect may lose the data in flight to the node: at most two commands.
  const mostLost = 3 * 2 * largeBytes;
  assert.ok(network.bytes < 1.05 * leastBytes + mostLost, `${network.bytes} bytes`);
  assert.equal(other.status().commitIndex, cluster.leader.status().commitIndex);
});

test('a large command is retransmitted only if a status poll shows that the leader lacks it', async () => {
  const follower = await ScriptedFollower.start(1, new VirtualClock(), 5000);
  await follower.open(7);
  await follower.submit(add(1), 60_000);
  await follower.clock.advance(3000);
  const [, command] = follower.forwarded;
  assert.equal(follower.forwarded.length, 2, 'only openSession and the command are forwarded');
  assert.ok(follower.statusPolls.length > 1 && follower.statusPolls.length < 10);
  for (const { id, attempt } of follower.statusPolls) {
    assert.deepEqual({ id, attempt }, { id: command?.id, attempt: command?.attempt });
  }
  await follower.end(follower.statusPolls[0], { kind: 'unknown', reason: 'compacted' });
  await follower.clock.advance(20);
  assert.equal(follower.forwarded.length, 3);
  assert.notEqual(follower.forwarded[2]?.attempt, command?.attempt);
  follower.stop();
});

test('a large command that times out in the send queue is reported as refused', async () => {
  for (const isStopped of [true, false]) {
    const follower = await ScriptedFollower.start(1, new VirtualClock(), 1_500_000);
    await follower.open(7);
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
  await follower.open(7);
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
  await follower.open(7);
  follower.refuse = () => true;
  await follower.submit(add(1), 60_000);
  await follower.clock.advance(1000);
  assert.ok(follower.forwarded.length <= 6, `${follower.forwarded.length} requests in one second`);
  follower.stop();
});

test('a leader answers a status poll for a forwarded command immediately only if it does not have the command', async () => {
  const world = await withLeader(3);
  const { leader, follower } = leaderAndFollower(world);
  world.lose = ({ kind }) => kind === 'appendRequest';
  void follower.replica.submit(add(1), 900);
  await world.clock.advance(20);
  const request = world.sent.findLast(({ kind }) => kind === 'forwardRequest');
  assert.ok(request?.kind === 'forwardRequest' && request.command.kind === 'command');
  const { from, to, id, attempt, timeoutMs, command } = request;
  const { session, sequence } = command;
  const question = { kind: 'forwardQuestion', from, to, id, attempt, timeoutMs } as const;
  const answers = (): unknown[] => {
    const found = world.sent.splice(0).filter(({ kind }) => kind === 'forwardResponse');
    return found.map((answer) => answer.kind === 'forwardResponse' && answer.outcome.kind);
  };
  answers();
  leader.replica.receive({ ...question, session, sequence });
  assert.deepEqual(answers(), []);
  leader.replica.receive({ ...question, session: session + 1, sequence });
  leader.replica.receive({ ...question, session, sequence: sequence + 1 });
  assert.deepEqual(answers(), ['unknown', 'unknown']);
});

test('a status poll does not return "unknown" while the command\'s response may still be in transit', async () => {
  const world = await withLeader(3);
  const { leader, follower } = leaderAndFollower(world);
  void follower.replica.submit(add(1), 900, 5000);
  await world.clock.advance(20);
  const request = world.sent.findLast(({ kind }) => kind === 'forwardRequest');
  assert.ok(request?.kind === 'forwardRequest' && request.command.kind === 'command');
  const { session, sequence } = request.command;
  const answers = (): number => {
    world.sent.length = 0;
    leader.replica.receive({ ...request, kind: 'forwardQuestion', session, sequence });
    return world.sent.length;
  };
  assert.equal(answers(), 0);
  await world.clock.advance(2 * leader.replica.patienceMs() + 500);
  assert.equal(answers(), 1);
});

/** Options that evict every cached result immediately, as happens to very large results. */
const forgetful = { isLargeResult: (total: number) => total > 100, limits: { maxResultBytes: 0 } };

for (const [size, bytes] of [
  ['small', 8],
  ['large', 5000],
] as const) {
  test(`the large result of a ${size} command is computed locally instead of being sent by the leader`, async () => {
    const world = await withLeader(3, forgetful);
    const { follower } = leaderAndFollower(world);
    const small = watch(follower.replica.submit(add(7), 60_000, bytes));
    await world.clock.advance(100);
    assert.equal(resultOf(small()), 7);
    // The follower retries its command, because it gets no response for a while.
    world.lose = ({ kind, to }) => kind === 'appendRequest' && to === follower.id;
    world.sent.length = 0;
    const large = watch(follower.replica.submit(add(200), 60_000, bytes));
    await world.clock.advance(3000);
    assert.equal(large(), undefined);
    world.lose = () => false;
    await world.clock.advance(3000);
    assert.equal(resultOf(large()), 207);
    const answers = world.sent.flatMap((message) => {
      const outcome = message.kind === 'forwardResponse' ? message.outcome : null;
      return outcome?.kind === 'done' ? [outcome.result.kind] : [];
    });
    assert.ok(answers.length > 0, 'the retried command got a response');
    assert.deepEqual([...new Set(answers)], ['forgotten']);
  });
}

test('an unapplied command is retried if result eviction has invalidated its sequence number', async () => {
  const world = await withLeader(3, forgetful);
  const { leader, follower } = leaderAndFollower(world);
  const late: SumMessage[] = [];
  world.lose = (message) => message.kind === 'forwardRequest' && late.push(message) > 0;
  const outcome = watch(follower.replica.submit(add(5), 60_000));
  await world.clock.advance(5);
  world.lose = () => false;
  // Evicting this cached result makes the session reject all lower sequence numbers.
  assert.equal(resultOf(await submit(world, follower, add(7), 20)), 7);
  const [first] = late;
  assert.ok(first !== undefined && late.length === 1);
  leader.replica.receive(first);
  await world.clock.advance(50);
  assert.equal(resultOf(outcome()), 12);
});
