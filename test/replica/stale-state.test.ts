/**
 * State left over from an earlier incarnation, session or leader must not affect the next one: commands in progress,
 * late replies, timers, and copies of the state machine.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClusterReplica } from '../../src/cluster/replica/cluster-replica.ts';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import type { SessionResult } from '../../src/machine/session-command.ts';
import { MemoryStore } from '../../src/persistence/memory.ts';
import { asLogIndex, asNodeId, asTerm, membershipOf } from '../../src/raft/index.ts';
import { DirectApplier } from '../../src/replica/applier.ts';
import type { ForwardRequest, ForwardResponse, Outcome } from '../../src/replica/index.ts';
import { WorkQueue } from '../../src/replica/work-queue.ts';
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

type ForwardedCommand = Extract<SumMessage, { kind: 'forwardRequest' }>['command'];

/** Forwards commands to the leader on behalf of any incarnation of another node. */
class FakeForwarder {
  readonly #cluster: ReplicaCluster;
  readonly #leader: Member;
  readonly #from: string;
  #attempt = 1;

  constructor(cluster: ReplicaCluster, leader: Member, from: string) {
    this.#cluster = cluster;
    this.#leader = leader;
    this.#from = from;
  }

  /** Forwards a command, and returns a getter for its outcome. */
  forward(
    command: ForwardedCommand,
    timeoutMs = 10_000,
  ): () => Outcome<SessionResult<number>> | undefined {
    const [from, to] = [asNodeId(this.#from), asNodeId(this.#leader.id)];
    const attempt = this.#attempt++;
    const request: ForwardRequest<ForwardedCommand> = {
      kind: 'forwardRequest',
      from,
      to,
      id: 1,
      attempt,
      command,
      timeoutMs,
    };
    this.#leader.replica.receive(request);
    const isResponse = (message: SumMessage): message is ForwardResponse<SessionResult<number>> =>
      message.kind === 'forwardResponse' && message.to === from && message.attempt === attempt;
    return () => this.#cluster.sent.find(isResponse)?.outcome;
  }

  async open(incarnation: number): Promise<number> {
    const outcome = this.forward({
      kind: 'openSession',
      owner: { node: this.#from, life: incarnation },
    });
    await this.#cluster.clock.advance(20);
    const ended = outcome();
    assert.ok(ended?.kind === 'done' && ended.result.kind === 'opened');
    return ended.result.session;
  }
}

test('a leader does not merge commands with equal sequence numbers from different sessions', async () => {
  const cluster = await withLeader(3);
  const { leader, follower } = leaderAndFollower(cluster);
  const node = new FakeForwarder(cluster, leader, follower.id);
  const sessions = [await node.open(101), await node.open(102)];
  // The first command is still pending at the leader when the second arrives.
  cluster.shouldDrop = ({ kind }) => kind === 'appendRequest';
  const outcomes = sessions.map((session, position) => {
    const sessionFields = { session, sequence: 1, firstOpen: 1 };
    return node.forward({ kind: 'command', ...sessionFields, command: position === 0 ? 5 : 70 });
  });
  cluster.shouldDrop = () => false;
  await cluster.clock.advance(1000);
  const results = outcomes.map((outcome) => {
    const ended = outcome();
    return ended?.kind === 'done' && ended.result.kind === 'applied' ? ended.result.result : null;
  });
  assert.deepEqual(results, [5, 75]);
  assert.equal(leader.machine.total, 75);
});

test('a leader that times out or stops reports a pending forwarded command as unknown', async () => {
  for (const isStopped of [false, true]) {
    const cluster = await withLeader(3);
    const { leader, follower } = leaderAndFollower(cluster);
    const node = new FakeForwarder(cluster, leader, follower.id);
    const session = await node.open(101);
    // The followers receive the command, but their acknowledgements are lost.
    cluster.shouldDrop = ({ kind }) => kind === 'appendResponse' || kind === 'heartbeatResponse';
    const sessionFields = { session, sequence: 1, firstOpen: 1 };
    const outcome = node.forward({ kind: 'command', ...sessionFields, command: 5 }, 100);
    await cluster.clock.advance(50);
    if (isStopped) leader.replica.stop();
    await cluster.clock.advance(100);
    assert.equal(outcome()?.kind, 'unknown');
    cluster.shouldDrop = () => false;
    await cluster.clock.advance(1500);
    assert.equal(follower.machine.total, 5, 'the command was applied nevertheless');
  }
});

test('concurrent openSession commands from two incarnations of a node open separate sessions', async () => {
  const cluster = await withLeader(3);
  const { leader, follower } = leaderAndFollower(cluster);
  const node = new FakeForwarder(cluster, leader, follower.id);
  cluster.shouldDrop = ({ kind }) => kind === 'appendRequest';
  const outcomes = [201, 202].map((incarnation) =>
    node.forward({ kind: 'openSession', owner: { node: follower.id, life: incarnation } }),
  );
  cluster.shouldDrop = () => false;
  await cluster.clock.advance(1000);
  const [first, second] = outcomes.map((outcome) => {
    const ended = outcome();
    assert.ok(ended?.kind === 'done' && ended.result.kind === 'opened');
    return ended.result.session;
  });
  assert.notEqual(first, second);
});

test('a late sessionExpired for an old session does not close the new session', async () => {
  const follower = await ScriptedFollower.start(1);
  await follower.openSession(7);
  await follower.submit(add(1), 60_000);
  await follower.submit(add(2), 60_000);
  const [, first, second] = follower.forwarded;
  await follower.respondDone(first, { kind: 'sessionExpired' });
  await follower.clock.advance(20);
  const openSessionRequests = () =>
    follower.forwarded.filter(({ command }) => command.kind === 'openSession');
  assert.equal(openSessionRequests().length, 2);
  await follower.respondDone(openSessionRequests()[1], { kind: 'opened', session: 8 });
  await follower.respondDone(second, { kind: 'sessionExpired' });
  await follower.clock.advance(20);
  assert.equal(openSessionRequests().length, 2, 'the new session stays in use');
  const sequenceIds = follower.forwarded.flatMap(({ command }) =>
    command.kind === 'command' ? [`${command.session}/${command.sequence}`] : [],
  );
  assert.deepEqual(sequenceIds, ['7/1', '7/2', '8/3', '8/4'], 'no sequence number is reused');
  follower.stop();
});

test('a node has at most one openSession request pending', async () => {
  const cluster = await start(3);
  cluster.shouldDrop = ({ kind }) => kind === 'forwardRequest';
  await cluster.clock.advance(1500);
  const { leader, follower } = leaderAndFollower(cluster);
  for (let time = 0; time < 3; time++) {
    follower.replica.notePeerLost(asNodeId(leader.id));
    await cluster.clock.advance(50);
  }
  const openSessionRequests = cluster.sent.filter(
    ({ kind, from }) => kind === 'forwardRequest' && from === follower.id,
  );
  assert.ok(openSessionRequests.length > 3, 'openSession is retried');
  assert.equal(
    new Set(
      openSessionRequests.map(
        (openSessionRequest) => 'id' in openSessionRequest && openSessionRequest.id,
      ),
    ).size,
    1,
  );
});

test('a command that may have been applied is retried with its original session and sequence number after expiry', async () => {
  const follower = await ScriptedFollower.start(1);
  await follower.openSession(7);
  await follower.submit(add(1), 60_000);
  await follower.submit(add(2), 60_000);
  const [, first, second] = follower.forwarded;
  // The second command had no effect. The first remains unanswered.
  await follower.respondDone(second, { kind: 'sessionExpired' });
  await follower.clock.advance(20);
  const openSessionRequest = follower.forwarded.findLast(
    ({ command }) => command.kind === 'openSession',
  );
  await follower.respondDone(openSessionRequest, { kind: 'opened', session: 8 });
  await follower.clock.advance(2000);
  const sequenceIdsOf = (request: typeof first) =>
    follower.forwarded.flatMap(({ id, command }) =>
      id === request?.id && command.kind === 'command'
        ? [`${command.session}/${command.sequence}, from ${command.firstOpen}`]
        : [],
    );
  assert.ok(sequenceIdsOf(first).length > 2, 'the first command is retried');
  assert.deepEqual([...new Set(sequenceIdsOf(first))], ['7/1, from 1']);
  assert.deepEqual([...new Set(sequenceIdsOf(second))], ['7/2, from 1', '8/3, from 1']);
  follower.stop();
});

test('a re-elected leader does not append its pending command twice', async () => {
  const proposed: unknown[] = [];
  const cluster = await withLeader(3, {
    observer: () => ({
      onStep: (input) => void (input.kind === 'propose' && proposed.push(input.command)),
    }),
  });
  const { leader } = leaderAndFollower(cluster);
  proposed.length = 0;
  cluster.shouldDrop = () => true;
  const outcome = watch(leader.replica.submit(add(5), 9000));
  await cluster.clock.advance(800);
  assert.equal(leader.replica.leader, null, 'the leader has stepped down');
  // Prevent any other node from being elected.
  cluster.shouldDrop = ({ kind, from }) => kind === 'preVoteRequest' && from !== leader.id;
  await cluster.clock.advance(2000);
  assert.equal(resultOf(outcome()), 5);
  assert.equal(proposed.length, 1);
});

test('a re-elected leader retries a command that another leader overwrote', async () => {
  const cluster = await withLeader(3);
  const { leader } = leaderAndFollower(cluster);
  isolate(cluster, leader);
  // The first commands time out and are not retried, so the log never reaches its former length.
  for (let i = 0; i < 5; i++) void leader.replica.submit(add(100), 500);
  const outcome = watch(leader.replica.submit(add(5), 60_000));
  await cluster.clock.advance(2000);
  const next = leaderOf(cluster);
  cluster.shouldDrop = ({ kind }) => kind === 'forwardRequest';
  await cluster.clock.advance(100);
  void next?.replica.transferLeadership(asNodeId(leader.id));
  await cluster.clock.advance(1000);
  assert.equal(leaderOf(cluster), leader);
  assert.equal(resultOf(outcome()), 5);
});

test('a node keeps forwarding commands to the leader after losing its connection to a follower', async () => {
  const cluster = await withLeader(3);
  const { leader, follower } = leaderAndFollower(cluster);
  const [other] = followersOf(cluster).filter((member) => member !== follower);
  assert.ok(other !== undefined);
  cluster.sent.length = 0;
  follower.replica.notePeerLost(asNodeId(other.id));
  assert.equal(resultOf(await submit(cluster, follower, add(5), 50)), 5);
  const forwarded = cluster.sent.filter(({ kind }) => kind === 'forwardRequest');
  assert.deepEqual(
    forwarded.map(({ to }) => to),
    [leader.id],
  );
});

test('messages lost with a connection are retransmitted immediately after reconnecting', async () => {
  const cluster = await withLeader(3);
  const { leader, follower } = leaderAndFollower(cluster);
  cluster.shouldDrop = ({ to }) => to === follower.id;
  await submit(cluster, leader, add(5), 20);
  cluster.shouldDrop = () => false;
  leader.replica.notePeerLost(asNodeId(follower.id));
  await cluster.clock.advance(5);
  assert.equal(follower.replica.status().lastIndex, leader.replica.status().lastIndex);

  cluster.shouldDrop = ({ kind }) => kind === 'forwardRequest';
  const outcome = watch(follower.replica.submit(add(5), 900));
  await cluster.clock.advance(5);
  cluster.shouldDrop = () => false;
  follower.replica.notePeerLost(asNodeId(leader.id));
  await cluster.clock.advance(10);
  assert.equal(resultOf(outcome()), 10);
});

test('the rejection of a membership change is not attributed to a client request', async () => {
  const cluster = await start(3);
  // There is a leader, whose first entries are not committed yet.
  cluster.shouldDrop = ({ kind }) => kind === 'appendResponse' || kind === 'heartbeatResponse';
  while (leaderOf(cluster) === undefined) await cluster.clock.advance(1);
  await cluster.clock.advance(10);
  const leader = leaderOf(cluster);
  assert.ok(leader !== undefined);
  const change = leader.replica.changeMembership([asNodeId(leader.id)]);
  await cluster.clock.advance(5);
  cluster.shouldDrop = () => false;
  const ended = await change;
  assert.ok(ended.kind === 'refused' && ended.refusal.kind === 'termNotCommitted');
  assert.equal(resultOf(await submit(cluster, leader, add(5), 500)), 5);
});

test('a stopped replica sends nothing when its pending writes complete', async () => {
  const written: (() => void)[] = [];
  let isSlow = false;
  const store = (): SumMemoryStore => {
    const memory = new SumMemoryStore();
    const write = memory.write.bind(memory);
    memory.write = (effect, done) =>
      write(effect, (failure) => {
        if (isSlow) written.push(() => done(failure));
        else done(failure);
      });
    return memory;
  };
  const cluster = await withLeader(3, { store });
  const { leader, follower } = leaderAndFollower(cluster);
  isSlow = true;
  void leader.replica.submit(add(5), 900);
  await cluster.clock.advance(20);
  follower.replica.stop();
  cluster.sent.length = 0;
  assert.ok(written.length > 1);
  for (const done of written) done();
  assert.deepEqual(
    cluster.sent.filter(({ from }) => from === follower.id),
    [],
  );
});

test('the first election timeout is shortened in a new cluster, but not after a restart', async () => {
  const headStarts: number[] = [];
  const store = new SumMemoryStore();
  for (const seed of [1, 2]) {
    const clock = new VirtualClock();
    const replica = await ClusterReplica.start<number, 'sum', number>({
      id: asNodeId('n1'),
      membership: membershipOf([asNodeId('n1')]),
      seed,
      machine: withSessions(new Sum()),
      sizeOf: () => 8,
      store,
      clock,
      transport: { send: () => {} },
      observer: { onLoaded: (_core, { headStartTicks }) => void headStarts.push(headStartTicks) },
    });
    await clock.advance(1000);
    replica.stop();
  }
  assert.ok(headStarts[0] !== undefined && headStarts[0] > 0);
  assert.equal(headStarts[1], 0);
});

test('work pending when a replica stops changes neither its state machine nor its store', async () => {
  const clock = new VirtualClock();
  const store = new MemoryStore<never>();
  const membership = { index: asLogIndex(0), membership: membershipOf([asNodeId('n1')]) };
  const metaAt = (index: number) => ({ index: asLogIndex(index), term: asTerm(1), membership });
  store.saveSnapshot(metaAt(3), new TextEncoder().encode('7'), () => {});
  const saved: number[] = [];
  const reads: (() => void)[] = [];
  const slow = {
    ...store,
    load: () => store.load(),
    write: store.write.bind(store),
    compact: store.compact.bind(store),
    saveSnapshot: ({ index }: { readonly index: number }) => void saved.push(index),
    readSnapshot: (...args: Parameters<typeof store.readSnapshot>) =>
      void reads.push(() => store.readSnapshot(...args)),
  };
  const machine = new Sum();
  const applier = new DirectApplier<never, never, never>(
    { machine: machine as never, store: slow, clock },
    new WorkQueue((error) => assert.fail(String(error))),
  );
  applier.takeSnapshot(metaAt(1), () => {});
  applier.restore(metaAt(3), () => assert.fail('the restore completed after the applier stopped'));
  applier.stop();
  for (const read of reads) read();
  await clock.advance(100);
  assert.equal(machine.total, 0);
  assert.deepEqual(saved, []);
});
