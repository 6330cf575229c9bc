/** A retried command takes effect once, and its client gets a correct result. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClusterReplica } from '../../src/cluster/replica/cluster-replica.ts';
import {
  asNodeId,
  createRandom,
  defaultSettings,
  membershipOf,
  nextFraction,
  nextInteger,
} from '../../src/raft/index.ts';
import type { Outcome } from '../../src/replica/index.ts';
import {
  add,
  followersOf,
  isolate,
  leaderAndFollower,
  leaderOf,
  type Member,
  type ReplicaCluster,
  resultOf,
  Sum,
  SumMemoryStore,
  type SumMessage,
  start,
  submit,
  watch,
  withLeader,
  withSessions,
} from './replica-cluster.ts';
import { ScriptedFollower } from './scripted-follower.ts';

/** Heals the network, and asserts that all nodes converge on this total. */
async function expectTotal(cluster: ReplicaCluster, total: number): Promise<void> {
  cluster.shouldDrop = () => false;
  await cluster.clock.advance(3000);
  for (const { machine, id } of cluster.members) assert.equal(machine.total, total, id);
}

const isForwardResponse = ({ kind }: SumMessage): boolean => kind === 'forwardResponse';

/** All forwarded commands, including retries. */
function forwardedCommands(
  cluster: ReplicaCluster,
): Extract<SumMessage, { kind: 'forwardRequest' }>[] {
  return cluster.sent.flatMap((message) =>
    message.kind === 'forwardRequest' && message.command.kind === 'command' ? [message] : [],
  );
}

test('a command whose response was lost in a failover gets its result from the next leader', async () => {
  const cluster = await withLeader(3);
  const { leader, follower } = leaderAndFollower(cluster);
  cluster.shouldDrop = isForwardResponse;
  const outcome = watch(follower.replica.submit(add(5), 3000));
  await cluster.clock.advance(20);
  assert.equal(leader.machine.total, 5, 'the leader has applied the command');
  isolate(cluster, leader);
  await cluster.clock.advance(2000);
  assert.notEqual(leaderOf(cluster), leader);
  assert.equal(resultOf(outcome()), 5);
  await expectTotal(cluster, 5);
});

test('a command stuck at a partitioned leader is applied by the next leader', async () => {
  const cluster = await withLeader(3);
  const { leader, follower } = leaderAndFollower(cluster);
  cluster.shouldDrop = ({ kind, from }) => kind === 'appendRequest' && from === leader.id;
  const outcome = watch(follower.replica.submit(add(5), 3000));
  await cluster.clock.advance(20);
  isolate(cluster, leader);
  await cluster.clock.advance(2000);
  assert.equal(resultOf(outcome()), 5);
  await expectTotal(cluster, 5);
});

test('a command is retried at the same leader if it or its response was lost', async () => {
  for (const lost of ['forwardRequest', 'forwardResponse']) {
    const cluster = await withLeader(3);
    const { follower } = leaderAndFollower(cluster);
    cluster.shouldDrop = ({ kind }) => kind === lost;
    const outcome = watch(follower.replica.submit(add(5), 2000));
    await cluster.clock.advance(200);
    assert.equal(outcome(), undefined);
    cluster.shouldDrop = () => false;
    await cluster.clock.advance(400);
    assert.equal(resultOf(outcome()), 5, lost);
    await expectTotal(cluster, 5);
  }
});

test('retries of an unanswered command back off exponentially', async () => {
  const cluster = await withLeader(3);
  const { follower } = leaderAndFollower(cluster);
  cluster.sent.length = 0;
  cluster.shouldDrop = isForwardResponse;
  for (let count = 0; count < 50; count++) void follower.replica.submit(add(1), 900);
  await cluster.clock.advance(1000);
  assert.ok(
    forwardedCommands(cluster).length <= 150,
    `${forwardedCommands(cluster).length} attempts`,
  );
  await expectTotal(cluster, 50);
});

test('a leader does not append a retried command that is still pending', async () => {
  const proposed: unknown[] = [];
  const cluster = await withLeader(3, {
    observer: () => ({
      onStep: (input) => void (input.kind === 'propose' && proposed.push(input.command)),
    }),
  });
  const { leader, follower } = leaderAndFollower(cluster);
  const [other] = followersOf(cluster).filter((member) => member !== follower);
  proposed.length = 0;
  // The followers still receive the leader's messages, but the leader cannot commit.
  cluster.shouldDrop = ({ kind, from }) => kind === 'appendRequest' && from === leader.id;
  const outcome = watch(follower.replica.submit(add(5), 5000));
  await cluster.clock.advance(1000);
  assert.ok(other !== undefined && leaderOf(cluster) === leader);
  assert.ok(forwardedCommands(cluster).length > 1);
  assert.equal(proposed.length, 1);
  cluster.shouldDrop = () => false;
  await cluster.clock.advance(500);
  assert.equal(resultOf(outcome()), 5);
  await expectTotal(cluster, 5);
});

test('a command is applied once when its leader is deposed and re-elected', async () => {
  const cluster = await withLeader(3);
  const { leader } = leaderAndFollower(cluster);
  cluster.shouldDrop = () => true;
  const outcome = watch(leader.replica.submit(add(5), 9000));
  await cluster.clock.advance(800);
  assert.equal(leaderOf(cluster), undefined);
  // Prevent any other node from being elected.
  cluster.shouldDrop = ({ kind, from }) => kind === 'preVoteRequest' && from !== leader.id;
  await cluster.clock.advance(2000);
  assert.equal(leaderOf(cluster), leader);
  assert.equal(resultOf(outcome()), 5);
  await expectTotal(cluster, 5);
});

test("a command's result is recovered even if a snapshot replaced its log entry", async () => {
  const settings = { ...defaultSettings, snapshotEntries: 20, trailingEntries: 2 };
  const cluster = await withLeader(3, { settings });
  const { leader, follower } = leaderAndFollower(cluster);
  cluster.shouldDrop = ({ to }) => to === leader.id;
  const outcome = watch(leader.replica.submit(add(5), 20_000));
  await cluster.clock.advance(20);
  isolate(cluster, leader);
  await cluster.clock.advance(1500);
  for (let count = 0; count < 60; count++) await submit(cluster, follower, add(100), 20);
  cluster.sent.length = 0;
  cluster.shouldDrop = () => false;
  await cluster.clock.advance(3000);
  assert.ok(cluster.sent.some(({ kind }) => kind === 'snapshotRequest'));
  assert.equal(resultOf(outcome()), 5, 'the original result is returned');
  await expectTotal(cluster, 6005);
});

test('a command is rejected without effect if no client session opens before its deadline', async () => {
  const cluster = await start(3);
  cluster.shouldDrop = ({ kind }) => kind === 'forwardRequest';
  await cluster.clock.advance(1500);
  const { follower } = leaderAndFollower(cluster);
  const outcome = await submit(cluster, follower, add(5), 910);
  assert.deepEqual(outcome, { kind: 'refused', reason: 'noLeader' });
  await expectTotal(cluster, 0);
  assert.equal(resultOf(await submit(cluster, follower, add(7), 50)), 7);
});

test('after session expiry, a node opens a new session and retries commands that had no effect', async () => {
  const cluster = await withLeader(3, { limits: { maxSessions: 1 } });
  let total = 0;
  for (let round = 0; round < 3; round++) {
    for (const member of cluster.members) {
      total++;
      assert.equal(resultOf(await submit(cluster, member, add(1), 100)), total, member.id);
    }
  }
  await expectTotal(cluster, total);
});

test('a command has an unknown outcome if its session expires after it may have been applied', async () => {
  const cluster = await withLeader(3, { limits: { maxSessions: 1 } });
  const { leader, follower } = leaderAndFollower(cluster);
  assert.equal(
    resultOf(await submit(cluster, follower, add(1), 100)),
    1,
    'the follower holds the only session',
  );
  cluster.shouldDrop = isForwardResponse;
  const outcome = watch(follower.replica.submit(add(1), 2000));
  await cluster.clock.advance(20);
  await submit(cluster, leader, add(1), 50);
  cluster.shouldDrop = () => false;
  await cluster.clock.advance(1000);
  assert.deepEqual(outcome(), { kind: 'unknown', reason: 'forgotten' });
  await expectTotal(cluster, 3);
});

test('a retried command whose cached result was evicted has an unknown outcome and is not applied again', async () => {
  const cluster = await withLeader(3, { limits: { maxResults: 2 } });
  const { follower } = leaderAndFollower(cluster);
  cluster.shouldDrop = isForwardResponse;
  const outcomes = [1, 1, 1].map((command) => watch(follower.replica.submit(add(command), 2000)));
  await cluster.clock.advance(20);
  cluster.shouldDrop = () => false;
  await cluster.clock.advance(1000);
  assert.deepEqual(
    outcomes.map((outcome) => outcome()?.kind),
    ['unknown', 'done', 'done'],
  );
  await expectTotal(cluster, 3);
});

test('a command that arrives twice takes effect once', async () => {
  const cluster = await withLeader(3);
  const { leader, follower } = leaderAndFollower(cluster);
  const outcome = watch(follower.replica.submit(add(5), 900));
  await cluster.clock.advance(50);
  assert.equal(resultOf(outcome()), 5);
  const [message] = forwardedCommands(cluster);
  assert.ok(message !== undefined);
  leader.replica.receive(message);
  await submit(cluster, follower, add(1), 50);
  leader.replica.receive(message);
  await expectTotal(cluster, 6);
});

test('a restarted node opens a new session and receives no results from its old one', async () => {
  const stores = new Map<string, SumMemoryStore>();
  const cluster = await withLeader(3, {
    store: (id) => {
      const store = new SumMemoryStore();
      stores.set(id, store);
      return store;
    },
  });
  const { follower } = leaderAndFollower(cluster);
  assert.equal(resultOf(await submit(cluster, follower, add(10), 50)), 10);
  follower.replica.stop();
  const machine = new Sum();
  const store = stores.get(follower.id);
  assert.ok(store !== undefined);
  const replica = await ClusterReplica.start<number, 'sum', number>({
    id: asNodeId(follower.id),
    membership: membershipOf(cluster.members.map(({ id }) => asNodeId(id))),
    seed: 77,
    machine: withSessions(machine),
    sizeOf: () => 8,
    store,
    clock: cluster.clock,
    transport: {
      send: (message) =>
        void cluster.clock.after(1, () =>
          cluster.members.find(({ id }) => id === message.to)?.replica.receive(message),
        ),
    },
  });
  const again: Member = { ...follower, replica, machine };
  (cluster.members as Member[])[cluster.members.indexOf(follower)] = again;
  await cluster.clock.advance(1000);
  assert.equal(resultOf(await submit(cluster, again, add(1), 100)), 11);
  await expectTotal(cluster, 11);
});

/** Each command adds to its own octal digit of the total, so the digit counts how often it was applied. */
const digit = (position: number): number => 8 ** position;

const commandsPerRun = 16;

test('under network faults, a "done" command was applied once, a "refused" one never, an "unknown" one at most once', async () => {
  let [done, refused, unknown, retried] = [0, 0, 0, 0];
  for (let seed = 1; seed <= 30; seed++) {
    const random = createRandom(seed);
    const cluster = await withLeader(3);
    const outcomes: (Outcome<number> | null)[] = new Array(commandsPerRun).fill(null);
    for (const position of outcomes.keys()) {
      randomizeLoss(cluster, random);
      const member = cluster.members[nextInteger(random, 0, 3)];
      const timeoutMs = nextInteger(random, 20, 1500);
      void member?.replica.submit(add(digit(position)), timeoutMs).then((outcome) => {
        outcomes[position] = outcome;
      });
      await cluster.clock.advance(nextInteger(random, 0, 600));
    }
    cluster.shouldDrop = () => false;
    await cluster.clock.advance(4000);
    const [first, ...others] = cluster.members.map(({ machine }) => machine.total);
    for (const total of others)
      assert.equal(total, first, `seed ${seed}: all nodes have the same total`);
    for (const [position, outcome] of outcomes.entries()) {
      const times = Math.floor((first ?? 0) / digit(position)) % 8;
      const description = `seed ${seed}: command ${position} is ${outcome?.kind}, and was applied ${times} times`;
      if (outcome?.kind === 'done') assert.equal(times, 1, description);
      else if (outcome?.kind === 'refused') assert.equal(times, 0, description);
      else assert.ok(outcome !== null && times <= 1, description);
      if (outcome?.kind === 'done') done++;
      else if (outcome?.kind === 'refused') refused++;
      else unknown++;
    }
    const attempts = forwardedCommands(cluster);
    retried += attempts.length - new Set(attempts.map(({ from, id }) => `${from} ${id}`)).size;
  }
  for (const count of [done, refused, unknown, retried]) {
    assert.ok(
      count > 15,
      `${done} done, ${refused} refused, ${unknown} unknown, ${retried} retried`,
    );
  }
});

/** Switches to a new random pattern of message loss. */
function randomizeLoss(cluster: ReplicaCluster, random: ReturnType<typeof createRandom>): void {
  const loss = nextFraction(random) < 0.3 ? 1 : nextFraction(random) * nextFraction(random);
  const cutOff = cluster.members[nextInteger(random, 0, 6)]?.id;
  const kind = nextFraction(random) < 0.3 ? 'forwardResponse' : null;
  cluster.shouldDrop = (message) =>
    message.kind === kind ||
    message.from === cutOff ||
    message.to === cutOff ||
    nextFraction(random) < loss;
}

test('a restarted node ignores responses to commands forwarded before the restart', async () => {
  const earlier = await ScriptedFollower.start(1);
  await earlier.openSession(7);
  await earlier.submit(add(1), 900);
  earlier.stop();
  const [openSession, command] = earlier.forwarded;

  const later = await ScriptedFollower.start(2, earlier.clock);
  const outcome = await later.submit(add(1), 900);
  await later.respondDone(openSession, { kind: 'opened', session: 7 });
  assert.equal(later.forwarded.length, 1, 'no command is forwarded without a session');
  await later.openSession(8);
  await later.respondDone(command, { kind: 'applied', result: 1 });
  assert.equal(outcome(), undefined);
  await later.respondDone(later.forwarded[1], { kind: 'applied', result: 2 });
  assert.equal(resultOf(outcome()), 2);
  later.stop();
});

function isCommand(
  { command }: (typeof ScriptedFollower.prototype.forwarded)[number],
  sequence: number,
): boolean {
  return command.kind === 'command' && command.sequence === sequence;
}

test('a command is reported as refused only if all of its attempts were rejected, and otherwise as unknown', async () => {
  const follower = await ScriptedFollower.start(1);
  await follower.openSession(7);
  follower.shouldReject = (request) => isCommand(request, 1);
  const first = await follower.submit(add(1), 1000);
  const second = await follower.submit(add(1), 1000);
  await follower.clock.advance(100);
  // From now on the leader rejects retries of both commands. The second command's first attempt stays unanswered.
  follower.shouldReject = () => true;
  await follower.clock.advance(920);
  assert.ok(follower.forwarded.filter(({ id }) => id === follower.forwarded[2]?.id).length > 1);
  assert.deepEqual(first(), { kind: 'refused', reason: 'noLeader' });
  assert.deepEqual(second(), { kind: 'unknown', reason: 'timedOut' });
  follower.stop();
});

test('a command has an unknown outcome if it had too many unanswered retries to track, even if later ones are rejected', async () => {
  const follower = await ScriptedFollower.start(1);
  await follower.openSession(7);
  const outcome = await follower.submit(add(1), 30_000);
  await follower.clock.advance(29_000);
  const attempts = follower.forwarded.slice(1);
  assert.ok(attempts.length > 20);
  follower.shouldReject = () => true;
  for (const attempt of attempts.slice(-8)) {
    await follower.respond(attempt, { kind: 'refused', reason: 'notLeader' });
  }
  await follower.clock.advance(1020);
  assert.deepEqual(outcome(), { kind: 'unknown', reason: 'timedOut' });
  follower.stop();
});

test("a command's outcome stays unknown after the leader reports an attempt as unknown", async () => {
  const follower = await ScriptedFollower.start(1);
  await follower.openSession(7);
  const outcome = await follower.submit(add(1), 1000);
  await follower.respond(follower.forwarded[1], { kind: 'unknown', reason: 'compacted' });
  follower.shouldReject = () => true;
  await follower.clock.advance(100);
  assert.ok(
    follower.forwarded.length > 2,
    'the command is retried promptly, because the session deduplicates it',
  );
  await follower.clock.advance(920);
  assert.deepEqual(outcome(), { kind: 'unknown', reason: 'timedOut' });
  follower.stop();
});

test('retries back off while a former leader keeps rejecting a command', async () => {
  const follower = await ScriptedFollower.start(1);
  await follower.openSession(1);
  follower.shouldReject = () => true;
  const outcome = await follower.submit({ kind: 'command', command: 1 }, 2000);
  await follower.clock.advance(2100);
  assert.equal(outcome()?.kind, 'refused');
  // Expect one openSession, five retries until the backoff reaches the election timeout, and then one every 300 ms.
  const { length } = follower.forwarded;
  assert.ok(length >= 8 && length <= 13, `${length} attempts`);
  follower.stop();
});

test('a command is refused as overloaded only if none of its earlier attempts may have taken effect', async () => {
  const overloaded = { kind: 'refused', reason: 'overloaded' } as const;
  const follower = await ScriptedFollower.start(1);
  await follower.openSession(7);
  const [first, second] = [
    await follower.submit(add(1), 2000),
    await follower.submit(add(1), 2000),
  ];
  await follower.respond(follower.forwarded[1], overloaded);
  assert.deepEqual(first(), overloaded);
  await follower.clock.advance(400);
  await follower.respond(follower.forwarded[3], overloaded);
  assert.equal(second(), undefined);
  await follower.respondDone(follower.forwarded[2], { kind: 'applied', result: 1 });
  assert.equal(resultOf(second()), 1, 'the first attempt can still succeed');
  follower.stop();
});

test('a forwarded command carries the lowest sequence number for which its sender awaits a result', async () => {
  const follower = await ScriptedFollower.start(1);
  await follower.openSession(7);
  for (const command of [1, 2, 3]) await follower.submit(add(command), 5000);
  await follower.respondDone(follower.forwarded[2], { kind: 'applied', result: 2 });
  await follower.submit(add(4), 5000);
  await follower.respondDone(follower.forwarded[1], { kind: 'applied', result: 3 });
  await follower.submit(add(5), 5000);
  const headers = follower.forwarded.slice(1).map(({ command }) => {
    assert.ok(command.kind === 'command');
    const { session, sequence, firstOpen } = command;
    return [session, sequence, firstOpen];
  });
  assert.deepEqual(headers, [
    [7, 1, 1],
    [7, 2, 1],
    [7, 3, 1],
    [7, 4, 1],
    [7, 5, 3],
  ]);
  follower.stop();
});
