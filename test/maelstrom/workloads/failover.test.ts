/** Requests during a change of leader are retried until answered, and applied once. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Json } from '../../../src/machine/json.ts';
import type { Body } from '../../../src/maelstrom/message.ts';
import type { ServingSessions } from '../../../src/maelstrom/observer.ts';
import type { VirtualCluster } from '../virtual-cluster.ts';
import { startWorkload } from './workload-cluster.ts';

/** A request that is sent many times concurrently, and the expected state if each is applied exactly once. */
interface Case {
  readonly name: string;
  readonly request: (position: number) => Body;
  readonly check: (cluster: VirtualCluster, replies: readonly Body[]) => Promise<void>;
}

const count = 40;
const positions: readonly number[] = Array.from({ length: count }, (_, position) => position);
const numbers = (values: readonly unknown[]): number[] =>
  values.map(Number).sort((left, right) => left - right);

async function read(cluster: VirtualCluster, body: Body, field: string): Promise<Json> {
  return (await cluster.askAndWait(cluster.leader, body))[field] ?? null;
}

const cases: readonly Case[] = [
  {
    name: 'unique-ids',
    request: () => ({ type: 'generate' }),
    async check(cluster, replies) {
      const ids = numbers(replies.map(({ id }) => id));
      assert.equal(new Set(ids).size, count, 'all IDs are distinct');
      const next = await read(cluster, { type: 'generate' }, 'id');
      assert.equal(next, count + 1, 'retries consumed no extra IDs');
    },
  },
  {
    name: 'pn-counter',
    request: () => ({ type: 'add', delta: 1 }),
    async check(cluster) {
      assert.equal(await read(cluster, { type: 'read' }, 'value'), count);
    },
  },
  {
    name: 'kafka',
    request: (position) => ({ type: 'send', key: 'k', msg: position }),
    async check(cluster, replies) {
      assert.deepEqual(numbers(replies.map(({ offset }) => offset)), positions);
      const msgs = await read(cluster, { type: 'poll', offsets: { k: 0 } }, 'msgs');
      const { k } = msgs as { readonly k: readonly (readonly [number, number])[] };
      assert.deepEqual(numbers(k.map(([, msg]) => msg)), positions);
      // Each message is at the offset that was returned to its sender.
      for (const [position, { offset }] of replies.entries()) {
        assert.deepEqual(k[Number(offset)], [offset, position]);
      }
    },
  },
  {
    name: 'txn-list-append',
    request: (position) => ({
      type: 'txn',
      txn: [
        ['r', 1, null],
        ['append', 1, position],
      ],
    }),
    async check(cluster, replies) {
      const txn = await read(cluster, { type: 'txn', txn: [['r', 1, null]] }, 'txn');
      const [[, , list]] = txn as [[string, number, number[]]];
      assert.deepEqual(numbers(list), positions);
      // Each transaction has read the state left by the previous one.
      for (const [position, { txn: own }] of replies.entries()) {
        const [[, , before]] = own as unknown as [[string, number, number[] | null]];
        assert.deepEqual(before ?? [], list.slice(0, list.indexOf(position)));
      }
    },
  },
];

for (const { name, request, check } of cases) {
  test(`${name}: requests during a leader change succeed and are applied exactly once`, async () => {
    const sessions = new Map<string, ServingSessions>();
    const cluster = await startWorkload(name, 5, (node) => ({
      observer: { onStart: (_replica, _machine, started) => void sessions.set(node, started) },
    }));
    const { leader, followers } = cluster;
    const pending = positions.map((position) => {
      const at = followers[position % followers.length] ?? '';
      return cluster.ask(at, request(position));
    });
    // The leader and some followers have the entries, but no node learns that they are committed.
    await cluster.clock.advance(1.2);
    cluster.isolate(leader);
    await cluster.clock.advance(3000);
    cluster.heal();
    await cluster.clock.advance(1000);
    const replies = (await Promise.all(pending)).map(({ body }) => body);
    for (const reply of replies) assert.match(String(reply?.type), /_ok$/, JSON.stringify(reply));
    const repeated = [...sessions.values()].map(({ repeatedCommands }) => repeatedCommands);
    assert.ok(Math.max(...repeated) > 0, 'at least one command was deduplicated');
    await check(cluster, replies as Body[]);
  });
}

test('a node without a leader returns a definite error for every kind of read and write', async () => {
  for (const [name, body] of [
    ['broadcast', { type: 'read' }],
    ['g-counter', { type: 'add', delta: 1 }],
    ['kafka', { type: 'poll', offsets: { a: 0 } }],
    ['txn-rw-register', { type: 'txn', txn: [['r', 1, null]] }],
  ] as const) {
    const cluster = await startWorkload(name);
    const [node = ''] = cluster.followers;
    cluster.isolate(node);
    await cluster.clock.advance(3000);
    const reply = await cluster.askAndWait(node, body as unknown as Body);
    assert.deepEqual([reply.type, reply['code']], ['error', 11], name);
  }
});

test('a node without a leader retries a request until shortly before the client timeout', async () => {
  for (const [name, body, waitMs] of [
    ['lin-kv', { type: 'read', key: 1 }, 1000],
    ['g-set', { type: 'read' }, 5000],
    ['txn-list-append', { type: 'txn', txn: [['r', 1, null]] }, 5000],
  ] as const) {
    const cluster = await startWorkload(name);
    const [node = ''] = cluster.followers;
    cluster.isolate(node);
    const pending = cluster.ask(node, body as unknown as Body);
    await cluster.clock.advance(5000);
    const { tookMs } = await pending;
    assert.ok(tookMs >= 0.9 * waitMs && tookMs < waitMs, `${name}: ${tookMs} ms`);
  }
});

test('echo and topology requests succeed on an isolated node', async () => {
  for (const [name, body, type] of [
    ['echo', { type: 'echo', echo: 1 }, 'echo_ok'],
    ['broadcast', { type: 'topology', topology: { n1: ['n2'] } }, 'topology_ok'],
  ] as const) {
    const cluster = await startWorkload(name);
    const [node = ''] = cluster.followers;
    cluster.isolate(node);
    await cluster.clock.advance(3000);
    assert.equal((await cluster.askAndWait(node, body as unknown as Body)).type, type);
  }
});

test('a write with an unknown outcome gets an indefinite error', async () => {
  const cluster = await startWorkload('kafka');
  const { leader } = cluster;
  cluster.isolate(leader);
  const reply = await cluster.askAndWait(leader, { type: 'send', key: 'a', msg: 1 });
  assert.deepEqual([reply.type, reply['code']], ['error', 0]);
});
