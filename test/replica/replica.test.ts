import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defaultSettings, type Refusal } from '../../src/raft/index.ts';
import type { Operation, Outcome } from '../../src/replica/index.ts';
import { outcomeOf } from '../../src/replica/operation.ts';
import {
  add,
  isolate,
  leaderAndFollower,
  leaderOf,
  type Member,
  resultOf,
  SumMemoryStore,
  start,
  submit,
  sum,
  watch,
  withLeader,
} from './replica-cluster.ts';

test('both leaders and followers serve commands and queries', async () => {
  // Before the first command, the log holds the leader's no-op and each node's openSession.
  const cluster = await withLeader(3);
  const { leader, follower } = leaderAndFollower(cluster);
  assert.deepEqual(await submit(cluster, leader, add(2), 50), {
    kind: 'done',
    result: 2,
    index: 5,
  });
  assert.deepEqual(await submit(cluster, follower, add(3), 50), {
    kind: 'done',
    result: 5,
    index: 6,
  });
  for (const member of cluster.members) {
    const outcome = await submit(cluster, member, sum, 50);
    assert.equal(resultOf(outcome), 5, member.id);
  }
  await cluster.clock.advance(200);
  for (const { machine, id } of cluster.members) assert.equal(machine.total, 5, id);
});

test('under a stable leader, an operation takes the minimum number of message delays', async () => {
  const cluster = await withLeader(3, { delayMs: 20 });
  const { leader, follower } = leaderAndFollower(cluster);
  const delaysOf = async (member: Member, operation: Operation<number, 'sum'>) => {
    const startMs = cluster.clock.now();
    let endMs = 0;
    void member.replica.submit(operation, 900).then(() => {
      endMs = cluster.clock.now();
    });
    await cluster.clock.advance(300);
    return (endMs - startMs) / 20;
  };
  assert.equal(await delaysOf(leader, add(1)), 2);
  assert.equal(await delaysOf(leader, sum), 2);
  assert.equal(await delaysOf(follower, add(1)), 4);
  assert.equal(await delaysOf(follower, sum), 2);
});

test('operations submitted together are batched into the same appends', async () => {
  const cluster = await withLeader(3);
  const { leader } = leaderAndFollower(cluster);
  cluster.sent.length = 0;
  for (let i = 0; i < 100; i++) void leader.replica.submit(add(1), 900);
  await cluster.clock.advance(5);
  const appends = cluster.sent.filter(({ kind }) => kind === 'appendRequest');
  assert.equal(appends.length, 2);
  assert.equal(leader.machine.total, 100);
});

test('a request submitted without a leader waits for an election', async () => {
  const cluster = await start(3);
  const outcome = watch(cluster.members[0]?.replica.submit(add(7), 900));
  await cluster.clock.advance(10);
  assert.equal(outcome(), undefined);
  await cluster.clock.advance(890);
  assert.equal(outcome()?.kind, 'done');
});

test('a request is refused if no leader is elected before its deadline', async () => {
  const cluster = await withLeader(3);
  const { leader } = leaderAndFollower(cluster);
  isolate(cluster, leader);
  await cluster.clock.advance(600);
  assert.equal(
    await submit(cluster, leader, add(1), 880),
    undefined,
    'the request is pending until its deadline',
  );
  const late = await submit(cluster, leader, add(1), 910);
  assert.deepEqual(late, { kind: 'refused', reason: 'noLeader' });
});

test('a command that the leader appended but cannot commit times out with an unknown outcome', async () => {
  const cluster = await withLeader(3);
  const { leader } = leaderAndFollower(cluster);
  isolate(cluster, leader);
  const outcome = await submit(cluster, leader, add(1), 910);
  assert.deepEqual(outcome, { kind: 'unknown', reason: 'timedOut' });
});

test('a forwarded command that gets no response times out with an unknown outcome', async () => {
  const cluster = await withLeader(3);
  const { follower } = leaderAndFollower(cluster);
  cluster.shouldDrop = ({ kind }) => kind === 'forwardResponse';
  const outcome = await submit(cluster, follower, add(1), 910);
  assert.deepEqual(outcome, { kind: 'unknown', reason: 'timedOut' });
  assert.equal(leaderOf(cluster)?.machine.total, 1, 'the command was applied despite the timeout');
});

test("a follower retries a query's unanswered read index request", async () => {
  const cluster = await withLeader(3);
  const { follower } = leaderAndFollower(cluster);
  cluster.shouldDrop = ({ kind }) => kind === 'readIndexResponse';
  cluster.sent.length = 0;
  const outcome = await submit(cluster, follower, sum, 910);
  const requests = cluster.sent.filter(({ kind }) => kind === 'readIndexRequest');
  assert.ok(requests.length > 1);
  assert.deepEqual(outcome, { kind: 'refused', reason: 'timedOut' });
});

test('a pending query is retried with the next leader after a failover', async () => {
  const cluster = await withLeader(3);
  const { leader, follower } = leaderAndFollower(cluster);
  await submit(cluster, leader, add(4), 100);
  isolate(cluster, leader);
  const outcome = await submit(cluster, follower, sum, 900);
  assert.equal(resultOf(outcome), 4);
});

test('a command whose entry was overwritten is retried at the new leader and applied once', async () => {
  const cluster = await withLeader(3);
  const { leader, follower } = leaderAndFollower(cluster);
  isolate(cluster, leader);
  const outcome = watch(leader.replica.submit(add(5), 3000));
  await cluster.clock.advance(1000);
  assert.equal(outcome(), undefined);
  // The others elect a leader and commit something at the same index; then the network heals.
  assert.equal((await submit(cluster, follower, add(100), 800))?.kind, 'done');
  cluster.shouldDrop = () => false;
  await cluster.clock.advance(500);
  assert.equal(resultOf(outcome()), 105);
  await cluster.clock.advance(200);
  for (const { machine, id } of cluster.members) assert.equal(machine.total, 105, id);
});

test('after the leader is cut off, the majority serves again within a second', async () => {
  for (const size of [3, 5]) {
    const cluster = await withLeader(size);
    const { leader, follower } = leaderAndFollower(cluster);
    isolate(cluster, leader);
    const startMs = cluster.clock.now();
    let endMs = Number.POSITIVE_INFINITY;
    void (async () => {
      for (;;) {
        const outcome = await follower.replica.submit(add(1), 300);
        if (outcome.kind === 'done') break;
      }
      endMs = cluster.clock.now();
    })();
    await cluster.clock.advance(2000);
    assert.ok(endMs - startMs < 1000, `${size} nodes: ${endMs - startMs} ms`);
  }
});

test('a rejection by the Raft core is reported as refused only if the request cannot have taken effect', () => {
  const refusals: readonly Refusal[] = [
    { kind: 'notLeader', definite: true, leader: null },
    { kind: 'superseded', definite: true },
    { kind: 'leadershipLost', definite: true },
    { kind: 'outcomeUnknown', definite: false },
  ];
  for (const refusal of refusals) {
    const { kind } = outcomeOf(refusal);
    assert.equal(kind, refusal.definite ? 'refused' : 'unknown', refusal.kind);
  }
});

test('a replica rejects requests beyond maxOpenRequests and keeps no state for them', async () => {
  const cluster = await start(3, { maxOpenRequests: 2 });
  const [member] = cluster.members;
  assert.ok(member !== undefined);
  void member.replica.submit(add(1), 900);
  void member.replica.submit(add(1), 900);
  const outcome = await member.replica.submit(add(1), 900);
  assert.deepEqual(outcome, { kind: 'refused', reason: 'overloaded' });
  assert.equal(member.replica.openRequests, 2);
});

test('stopping a replica settles all pending requests', async () => {
  const cluster = await withLeader(3);
  const { leader, follower } = leaderAndFollower(cluster);
  cluster.shouldDrop = ({ kind }) => kind === 'appendResponse' || kind === 'heartbeatResponse';
  const outcomes: Outcome<number>[] = [];
  const record = (outcome: Outcome<number>): void => void outcomes.push(outcome);
  void leader.replica.submit(add(1), 900).then(record);
  void leader.replica.submit(sum, 900).then(record);
  await cluster.clock.advance(5);
  leader.replica.stop();
  await cluster.clock.advance(0);
  assert.deepEqual(outcomes, [
    { kind: 'unknown', reason: 'stopped' },
    { kind: 'refused', reason: 'stopped' },
  ]);
  assert.deepEqual(await leader.replica.submit(add(1), 900), {
    kind: 'refused',
    reason: 'stopped',
  });
  assert.equal(leader.replica.openRequests, 0);
  assert.ok(follower.replica.status().haltReason === null);
});

test('a storage failure halts the replica, which reports it and sends nothing more', async () => {
  let brokenId = '';
  const halts: string[] = [];
  const cluster = await withLeader(3, {
    store: (id) => {
      const store = new SumMemoryStore();
      const write = store.write.bind(store);
      store.write = (it, done) =>
        id === brokenId ? done(new Error('no space left')) : write(it, done);
      return store;
    },
    observer: (id) => ({ onHalted: (reason) => halts.push(`${id}: ${reason}`) }),
  });
  const { leader, follower } = leaderAndFollower(cluster);
  brokenId = leader.id;
  const outcome = await submit(cluster, leader, add(1), 10);
  assert.deepEqual(outcome, { kind: 'unknown', reason: 'stopped' });
  assert.deepEqual(halts, [`${leader.id}: no space left`]);
  cluster.sent.length = 0;
  await cluster.clock.advance(1000);
  assert.equal(cluster.sent.filter(({ from }) => from === leader.id).length, 0);
  assert.equal(follower.replica.leader === leader.id, false);
});

test('a replica acknowledges nothing after a failed write', async () => {
  let isBroken = (_id: string): boolean => false;
  const cluster = await withLeader(3, {
    store: (id) => {
      const store = new SumMemoryStore();
      const write = store.write.bind(store);
      store.write = (it, done) =>
        isBroken(id) ? done(new Error('fsync: I/O error')) : write(it, done);
      return store;
    },
  });
  const { leader } = leaderAndFollower(cluster);
  isBroken = (id) => id !== leader.id;
  cluster.sent.length = 0;
  const outcome = await submit(cluster, leader, add(1), 910);
  const responses = cluster.sent.filter(
    ({ kind, from }) => kind === 'appendResponse' && isBroken(from),
  );
  assert.deepEqual(responses, []);
  assert.deepEqual(outcome, { kind: 'unknown', reason: 'timedOut' });
});

test('a replica acknowledges entries only once they are durable', async () => {
  const waiting: (() => void)[] = [];
  let isSlow = false;
  const cluster = await withLeader(3, {
    store: () => {
      const store = new SumMemoryStore();
      const write = store.write.bind(store);
      store.write = (it, done) => {
        if (isSlow) waiting.push(() => write(it, done));
        else write(it, done);
      };
      return store;
    },
  });
  const { follower } = leaderAndFollower(cluster);
  isSlow = true;
  const outcome = watch(follower.replica.submit(add(1), 900));
  await cluster.clock.advance(100);
  assert.equal(outcome(), undefined);
  isSlow = false;
  for (const write of waiting.splice(0)) write();
  await cluster.clock.advance(50);
  assert.equal(outcome()?.kind, 'done');
});

test('an exception in the state machine halts its replica', async () => {
  const halts: string[] = [];
  const cluster = await withLeader(1, {
    observer: () => ({ onHalted: (reason) => halts.push(reason) }),
  });
  const [member] = cluster.members;
  assert.ok(member !== undefined);
  const outcome = await submit(cluster, member, add(666), 50);
  assert.deepEqual(outcome, { kind: 'unknown', reason: 'stopped' });
  assert.match(halts[0] ?? '', /cannot count that/);
});

test('requests still settle and the replica still stops if an observer throws', async () => {
  const cluster = await withLeader(1, {
    observer: () => ({
      onHalted() {
        throw new Error('of an observer');
      },
    }),
  });
  const [member] = cluster.members;
  assert.ok(member !== undefined);
  const outcome = watch(member.replica.submit(add(666), 900));
  await assert.rejects(cluster.clock.advance(50), /of an observer/);
  assert.deepEqual(outcome(), { kind: 'unknown', reason: 'stopped' });
  assert.deepEqual(await member.replica.submit(add(1), 900), {
    kind: 'refused',
    reason: 'stopped',
  });
});

test('a restarted replica resumes from its store', async () => {
  const store = new SumMemoryStore();
  const first = await withLeader(1, { store: () => store });
  const [before] = first.members;
  assert.ok(before !== undefined);
  await submit(first, before, add(3), 50);
  before.replica.stop();
  const second = await withLeader(1, { store: () => store });
  const [after] = second.members;
  assert.ok(after !== undefined);
  const outcome = await submit(second, after, sum, 50);
  assert.equal(resultOf(outcome), 3);
  assert.ok(after.replica.status().currentTerm > 1);
});

test('an observer sees roles, messages and the outcomes of forwarded commands', async () => {
  const seen = new Set<string>();
  const cluster = await withLeader(3, {
    observer: (id) => ({
      onRoleChange: ({ role }) => seen.add(`${id} ${role}`),
      onSent: ({ kind }) => seen.add(`sent ${kind}`),
      onReceived: ({ kind }) => seen.add(`received ${kind}`),
      onForwarded: (outcome) => seen.add(`forwarded ${outcome.kind}`),
    }),
  });
  const { leader, follower } = leaderAndFollower(cluster);
  await submit(cluster, follower, add(1), 100);
  await submit(cluster, follower, sum, 100);
  for (const what of [
    `${leader.id} leader`,
    'sent voteRequest',
    'received appendRequest',
    'forwarded done',
  ]) {
    assert.ok(seen.has(what), what);
  }
});

test('the default election timeout tolerates a missed heartbeat and a process stall', () => {
  const { electionTimeoutTicks, heartbeatTicks } = defaultSettings;
  assert.ok(electionTimeoutTicks.min > 2 * heartbeatTicks);
});

test('leave() finishes the pending operations, and refuses new ones', async () => {
  const cluster = await withLeader(3);
  const { replica } = leaderAndFollower(cluster).follower;
  const pending = watch(replica.submit(add(1), 900));
  void replica.leave();
  assert.deepEqual(await replica.submit(add(2), 900), { kind: 'refused', reason: 'stopped' });
  await cluster.clock.advance(100);
  assert.equal(resultOf(pending()), 1);
  assert.notEqual(replica.status().haltReason, null);
});
