/** Tests `onCommand`, which reports each command that a node's state machine has applied. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import {
  type LoggedCommand,
  type NodeObserver,
  type Outcome,
  startNode,
} from '../../src/library/index.ts';
import { MemoryStore } from '../../src/persistence/index.ts';
import { advanceUntilSettled, leaderOf, Sum, type SumNode, startSumCluster } from './cluster.ts';
import { DurableCluster } from './durable-cluster.ts';

type Event = readonly [command: number, result: number, index: number];

const reject = (): Promise<never> => Promise.reject(new Error('node not found'));

test('onCommand reports every command once, in log order, on every node', async () => {
  const events = new Map<string, Event[]>();
  const cluster = await startSumCluster({}, (id) => {
    const nodeEvents: Event[] = [];
    events.set(id, nodeEvents);
    return { observer: { onCommand: (...event) => void nodeEvents.push(event) } };
  });
  const { clock, network, nodes } = cluster;
  const indices: number[] = [];
  const add = async (node: SumNode | undefined, amount: number): Promise<void> => {
    const outcome = await advanceUntilSettled(
      clock,
      node?.submit({ kind: 'command', command: amount }, { timeoutMs: 20_000 }) ?? reject(),
    );
    assert.ok(outcome.kind === 'done');
    indices.push(outcome.index);
  };
  for (const [position, node] of nodes.entries()) await add(node, position + 1);
  // A command whose response is lost is retried, and takes effect once.
  const leader = leaderOf(cluster);
  const follower = nodes.find((node) => node !== leader);
  const retried = add(follower, 10);
  await clock.advance(1);
  network.isolate(leader.id);
  await clock.advance(2000);
  network.heal();
  await retried;
  await clock.advance(3000);
  const [a = [], b, c] = [...events.values()];
  assert.deepEqual(
    a.map(([command, result]) => [command, result]),
    [
      [1, 1],
      [2, 3],
      [3, 6],
      [10, 16],
    ],
  );
  assert.deepEqual(
    a.slice(0, 3).map(([, , index]) => index),
    indices.slice(0, 3),
  );
  assert.deepEqual(b, a);
  assert.deepEqual(c, a);
});

test('after a restart, onCommand reports the commands since the last snapshot again', async () => {
  const clock = new VirtualClock();
  const store = new MemoryStore<LoggedCommand>();
  const start = (events: Event[]): Promise<SumNode> =>
    startNode({
      id: 'a',
      nodes: ['a'],
      machine: () => new Sum(),
      storage: { store },
      clock,
      settings: { snapshotEntries: 7, trailingEntries: 2 },
      observer: { onCommand: (...event) => void events.push(event) },
    });
  const before: Event[] = [];
  const first = await start(before);
  for (let amount = 1; amount <= 20; amount++)
    await advanceUntilSettled(clock, first.command(amount));
  await first.stop();
  assert.equal(before.length, 20);
  const after: Event[] = [];
  const second = await start(after);
  await advanceUntilSettled(clock, second.command(21));
  const again = after.slice(0, -1);
  assert.ok(again.length > 0 && again.length < 10, `${again.length} commands`);
  assert.deepEqual(again, before.slice(-again.length));
  assert.deepEqual(after.at(-1)?.slice(0, 2), [21, 231]);
});

test('onCommand receives copies, and undefined for a result that cannot be encoded', async () => {
  class Shelf {
    books: { title: string }[] = [];
    apply(book: { title: string }): { title: string }[] | Set<string> {
      this.books.push(book);
      return book.title === 'none' ? new Set<string>() : this.books;
    }
    query(): { title: string }[] | Set<string> {
      return this.books;
    }
    snapshot(): { title: string }[] {
      return this.books;
    }
    restore(books: { title: string }[]): void {
      this.books = books;
    }
  }
  const clock = new VirtualClock();
  const results: unknown[] = [];
  const node = await startNode({
    id: 'a',
    nodes: ['a'],
    machine: () => new Shelf(),
    storage: 'memory',
    clock,
    observer: {
      onCommand(book, result) {
        results.push(result);
        book.title = 'changed by the observer';
        if (Array.isArray(result)) result.length = 0;
      },
    },
  });
  await advanceUntilSettled(clock, node.command({ title: 'Ulysses' }));
  assert.deepEqual(node.queryStale(), [{ title: 'Ulysses' }]);
  await assert.rejects(
    advanceUntilSettled(clock, node.command({ title: 'none' })),
    /has taken effect/,
  );
  assert.deepEqual(results, [[], undefined]);
});

test("a query's result is the state at its index, while other commands are applied", async () => {
  const indices: number[] = [];
  const { clock, nodes } = await startSumCluster({}, (id) =>
    id === 'a' ? { observer: { onCommand: (_, __, index) => void indices.push(index) } } : {},
  );
  await clock.advance(1000);
  const queries: Promise<Outcome<number>>[] = [];
  for (let ms = 0; ms < 50; ms++) {
    for (const node of nodes) {
      queries.push(node.submit({ kind: 'query', query: 'sum' }));
      void node.command(1);
    }
    await clock.advance(1);
  }
  await clock.advance(1000);
  for (const outcome of await Promise.all(queries)) {
    assert.ok(outcome.kind === 'done');
    assert.equal(outcome.result, indices.filter((index) => index <= outcome.index).length);
  }
});

test('onSnapshotRestored reports a received snapshot and the one at startup, before the commands that follow', async () => {
  const events: (readonly [kind: string, index: number])[] = [];
  const observer: NodeObserver = {
    onCommand: (_, __, index) => void events.push(['command', index]),
    onSnapshotRestored: (index) => void events.push(['snapshot', index]),
  };
  const settings = { snapshotEntries: 10, trailingEntries: 0 };
  const cluster = new DurableCluster({ machine: () => new Sum(), settings });
  await cluster.start('ab');
  for (let count = 0; count < 20; count++) await cluster.command('a');
  for (const _ of ['received', 'at startup']) {
    events.length = 0;
    await cluster.start('c', { observer, settings: {} });
    await cluster.command('c');
    await cluster.query('c');
    const [first, ...commands] = events;
    const { snapshotIndex } = cluster.node('c').status();
    assert.deepEqual(first, ['snapshot', snapshotIndex]);
    assert.ok(commands.length > 0);
    assert.ok(commands.every(([kind, index]) => kind === 'command' && index > snapshotIndex));
  }
});
