/** A restarted node must not take a response to its earlier incarnation for a response to a new request. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import { type LoggedCommand, serveLinKv } from '../../src/maelstrom/lin-kv.ts';
import { MemoryStore } from '../../src/persistence/memory.ts';
import { asNodeId, membershipOf, Raft } from '../../src/raft/index.ts';
import { type Clock, realClock } from '../../src/replica/index.ts';
import { hangMs } from '../support/process.ts';
import { StreamedNode } from './streams.ts';

/** Starts a single node with a constant seed, and returns the numbers that identify its reads and its session. */
async function identifiersOf(clock: Clock): Promise<unknown[]> {
  const store = new MemoryStore<LoggedCommand>();
  const identifiers: unknown[] = [];
  const node = await StreamedNode.initialized(
    (it) =>
      serveLinKv(it, {
        seed: 1,
        clock,
        requestTimeoutMs: hangMs,
        createStore: () => store,
        observer: { onLoaded: (core) => void identifiers.push(core.readSequence) },
      }),
    {},
    ['n1'],
  );
  const write = node.ask({ type: 'write', key: 1, value: 1 });
  if (clock instanceof VirtualClock) await clock.advance(1000);
  await write;
  node.end();
  const owners = (await store.load()).entries.flatMap((entry) =>
    entry.kind === 'command' && entry.command.kind === 'openSession' ? entry.command.owner : [],
  );
  assert.equal(owners.length, 1);
  return [...identifiers, owners[0]?.life];
}

test('on the real clock, each start has a new incarnation, even with a constant seed', async () => {
  const [first, second] = [await identifiersOf(realClock), await identifiersOf(realClock)];
  for (const at of [0, 1]) assert.notEqual(first[at], second[at]);
});

test('in a simulation, the seed determines the incarnation', async () => {
  assert.deepEqual(
    await identifiersOf(new VirtualClock()),
    await identifiersOf(new VirtualClock()),
  );
});

test('the core rejects an incarnation that is not an integer below 2 ** 29', () => {
  const id = asNodeId('n1');
  for (const incarnation of [-1, 0.5, 2 ** 29]) {
    const options = { id, membership: membershipOf([id]), seed: 1, incarnation };
    assert.throws(() => Raft.create(options), /incarnation must be/);
  }
});
