/** The operations of a node, and their errors. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import { OperationError, startNode } from '../../src/library/index.ts';
import { MemoryStore } from '../../src/persistence/index.ts';
import { advanceUntilSettled, leaderOf, Sum, startSumCluster } from './cluster.ts';
import { DurableCluster } from './durable-cluster.ts';

test('commands and queries can be submitted to any node', async () => {
  const { clock, nodes } = await startSumCluster();
  const [a, b, c] = nodes;
  assert.equal(await advanceUntilSettled(clock, a?.command(5) ?? Promise.reject()), 5);
  assert.equal(await advanceUntilSettled(clock, b?.command(7) ?? Promise.reject()), 12);
  assert.equal(await advanceUntilSettled(clock, c?.query('sum') ?? Promise.reject()), 12);
  assert.deepEqual(
    await advanceUntilSettled(clock, Promise.all(nodes.map((node) => node.stop()))),
    [undefined, undefined, undefined],
  );
});

test('submit returns the outcome and log index instead of throwing', async () => {
  const cluster = await startSumCluster();
  const [a] = cluster.nodes;
  const done = await advanceUntilSettled(
    cluster.clock,
    a?.submit({ kind: 'command', command: 4 }) ?? Promise.reject(),
  );
  assert.ok(done.kind === 'done' && done.result === 4 && done.index > 0);
  await a?.stop();
  assert.deepEqual(await a?.submit({ kind: 'query', query: 'sum' }), {
    kind: 'refused',
    reason: 'stopped',
  });
});

test('a query without a quorum fails with mayHaveHappened false', async () => {
  const cluster = await startSumCluster();
  const { clock, network } = cluster;
  await advanceUntilSettled(clock, cluster.nodes[0]?.command(1) ?? Promise.reject());
  const leader = leaderOf(cluster);
  network.isolate(leader.id);
  await assert.rejects(
    advanceUntilSettled(clock, leader.query('sum', { timeoutMs: 700 })),
    (error) => {
      assert.ok(error instanceof OperationError);
      assert.equal(error.mayHaveHappened, false);
      assert.match(error.message, /The operation has had no effect/);
      return true;
    },
  );
});

test('a command that reached a leader but timed out fails with mayHaveHappened true', async () => {
  const cluster = await startSumCluster();
  const { clock, network } = cluster;
  await advanceUntilSettled(clock, cluster.nodes[0]?.command(1) ?? Promise.reject());
  const leader = leaderOf(cluster);
  const response = leader.command(2, { timeoutMs: 700 });
  network.isolate(leader.id);
  await assert.rejects(advanceUntilSettled(clock, response), (error) => {
    assert.ok(error instanceof OperationError);
    assert.equal(error.mayHaveHappened, true);
    assert.equal(error.reason, 'timedOut');
    assert.match(error.message, /The operation may have taken effect, or may still/);
    return true;
  });
  network.heal();
});

test('an exception in query reaches only the caller, and stops no node', async () => {
  const { clock, nodes } = await startSumCluster();
  const [a] = nodes;
  await advanceUntilSettled(clock, a?.command(1) ?? Promise.reject());
  await assert.rejects(advanceUntilSettled(clock, a?.query('nonsense') ?? Promise.reject()), {
    name: 'RangeError',
    message: 'no such question',
  });
  assert.throws(() => a?.queryStale('nonsense'), RangeError);
  assert.equal(a?.queryStale('sum'), 1);
  assert.equal(await advanceUntilSettled(clock, a?.query('sum') ?? Promise.reject()), 1);
});

test('an exception in apply stops each node that applies the command, with the reason', async () => {
  const { clock, nodes } = await startSumCluster();
  const [a] = nodes;
  await advanceUntilSettled(clock, a?.command(1) ?? Promise.reject());
  const stopped: string[] = [];
  for (const node of nodes) {
    void node.stopped.then((reason) => {
      stopped.push(node.id);
      assert.match(reason ?? '', /applying the command 666: no such number/);
    });
  }
  const response = a?.command(666, { timeoutMs: 900 }) ?? Promise.reject();
  await assert.rejects(advanceUntilSettled(clock, response), {
    name: 'OperationError',
    mayHaveHappened: true,
  });
  await clock.advance(5000);
  assert.equal(stopped.length, 2, 'the third node lacks a quorum to commit the command');
  const first = nodes.find((node) => node.id === stopped[0]);
  await assert.rejects(first?.query('sum') ?? Promise.resolve(), /has stopped.*no such number/);
});

test('an unencodable result stops no node, and the error says that the command has taken effect', async () => {
  class Visitors {
    names: string[] = [];
    apply(name: string): Set<string> {
      this.names.push(name);
      return new Set(this.names);
    }
    query(): Set<string> | number {
      return this.names.length;
    }
    snapshot() {
      return this.names;
    }
    restore(names: string[]): void {
      this.names = names;
    }
  }
  const clock = new VirtualClock();
  const machine = () => new Visitors();
  const node = await startNode({ id: 'a', nodes: ['a'], machine, storage: 'memory', clock });
  await assert.rejects(
    advanceUntilSettled(clock, node.command('anna')),
    /has taken effect, but a result cannot be written: JSON cannot represent this value: it is a Set/,
  );
  assert.equal(await advanceUntilSettled(clock, node.query()), 1);
});

test('leave() transfers leadership before stopping, and loses no command', async () => {
  const cluster = await startSumCluster();
  const { clock, nodes } = cluster;
  await advanceUntilSettled(clock, nodes[0]?.command(1) ?? Promise.reject());
  const leader = leaderOf(cluster);
  const others = nodes.filter((node) => node !== leader);
  await advanceUntilSettled(clock, leader.leave());
  await clock.advance(20);
  assert.ok(
    others.some((node) => node.status().role === 'leader'),
    'a new leader is elected without an election timeout',
  );
  assert.equal(await advanceUntilSettled(clock, others[0]?.command(1) ?? Promise.reject()), 2);
});

test('a node started with isJoining becomes a member through changeMembership', async () => {
  const cluster = await startSumCluster();
  const { clock, nodes, start } = cluster;
  await advanceUntilSettled(clock, nodes[0]?.command(3) ?? Promise.reject());
  const d = await start('d', { isJoining: true });
  await advanceUntilSettled(clock, leaderOf(cluster).changeMembership(['a', 'b', 'd']));
  assert.deepEqual(d.status().membership.voters, ['a', 'b', 'd']);
  assert.equal(await advanceUntilSettled(clock, d.query('sum')), 3);
});

test('changeMembership rejects a new member with an unknown address, and changes nothing', async () => {
  const cluster = await startSumCluster();
  const { clock, nodes } = cluster;
  await advanceUntilSettled(clock, nodes[0]?.command(3) ?? Promise.reject());
  const leader = leaderOf(cluster);
  for (const [voters, learners] of [
    [['a', 'b', 'dd'], []],
    [['a', 'b', 'c'], ['dd']],
  ] as const) {
    await assert.rejects(leader.changeMembership(voters, learners), {
      reason: 'invalid',
      mayHaveHappened: false,
      message:
        /has no address for dd: start dd first, and over TCP .* address, with network\.addNode/,
    });
  }
  assert.deepEqual(leader.status().membership.learners, []);
  // An existing member may be offline.
  const offline = nodes.find((node) => node !== leader);
  await offline?.stop();
  await advanceUntilSettled(clock, leader.changeMembership(['a', 'b', 'c']));
});

test('the errors of a joining node say that it is not a member yet', async () => {
  const { clock, start } = await startSumCluster();
  const d = await start('d', { isJoining: true });
  await assert.rejects(advanceUntilSettled(clock, d.query('sum')), {
    reason: 'noLeader',
    message: /node d: .*it is not a member of \[a, b, c\]; call changeMembership on a member/,
  });
});

test('removed nodes can be stopped as soon as changeMembership resolves', async () => {
  for (let seed = 1; seed <= 5; seed++) {
    const cluster = await startSumCluster();
    const { clock, nodes, start } = cluster;
    await advanceUntilSettled(clock, nodes[0]?.command(3) ?? Promise.reject());
    const [d, e] = await Promise.all(
      ['d', 'e'].map((id, at) => start(id, { isJoining: true, seed: 10 * seed + at })),
    );
    const leader = leaderOf(cluster);
    // Stop them immediately, including the leader, so that anything it has not replicated is lost.
    const change = leader.changeMembership([leader.id, 'd', 'e']).then(async () => {
      assert.deepEqual(leader.status().membership.outgoing, []);
      await Promise.all(nodes.map((node) => node.stop()));
    });
    await advanceUntilSettled(clock, change);
    assert.equal(await advanceUntilSettled(clock, d?.command(1) ?? Promise.reject()), 4);
    assert.equal(await advanceUntilSettled(clock, e?.query('sum') ?? Promise.reject()), 4);
  }
});

test('commands and results are copied, so mutating them does not affect the state machine', async () => {
  class Shelf {
    books: { readonly title: string }[] = [];
    apply(book: { title: string }): readonly { title: string }[] {
      this.books.push(book);
      return this.books as { title: string }[];
    }
    query(): readonly { title: string }[] {
      return this.books as { title: string }[];
    }
    snapshot() {
      return this.books;
    }
    restore(books: { title: string }[]): void {
      this.books = books;
    }
  }
  const clock = new VirtualClock();
  const machine = () => new Shelf();
  const node = await startNode({ id: 'a', nodes: ['a'], machine, storage: 'memory', clock });
  const book = { title: 'Ulysses' };
  const response = node.command(book);
  book.title = 'changed after it was sent';
  const [returned] = await advanceUntilSettled(clock, response);
  if (returned !== undefined) returned.title = 'changed by who was answered';
  assert.deepEqual(await advanceUntilSettled(clock, node.query()), [{ title: 'Ulysses' }]);
  assert.deepEqual(node.queryStale(), [{ title: 'Ulysses' }]);
});

test('a node that restarts with the same seed has a new incarnation', async (t) => {
  const write = t.mock.method(MemoryStore.prototype, 'write');
  const cluster = new DurableCluster({ machine: () => new Sum(), nodes: ['a'], seed: 1 });
  for (const total of [1, 2]) {
    await cluster.start('a');
    assert.equal(await cluster.command('a'), total);
  }
  const written = JSON.stringify(write.mock.calls.map((call) => call.arguments));
  assert.equal(new Set(written.match(/"life":\d+/g)).size, 2);
});
