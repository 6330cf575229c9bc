/** Tests that a node started for the wrong workload suggests the correct command line. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { settled, VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import type { Body, MaelstromMessage } from '../../src/maelstrom/message.ts';
import { MaelstromNode } from '../../src/maelstrom/node.ts';
import { serveWorkload } from '../../src/maelstrom/serve-workload.ts';
import { MemoryStore } from '../../src/persistence/memory.ts';
import { workloads } from './workloads/all.ts';
import { workloadNamed } from './workloads/workload-cluster.ts';

/** Requests, with the workloads whose clients send them. */
const requests: readonly (readonly [Body, ...string[]])[] = [
  [{ type: 'echo', echo: 'Please echo 1' }, 'echo'],
  [{ type: 'generate' }, 'unique-ids'],
  [{ type: 'topology', topology: { n0: [] } }, 'broadcast'],
  [{ type: 'broadcast', message: 1 }, 'broadcast'],
  [{ type: 'read' }, 'broadcast', 'g-set', 'g-counter', 'pn-counter'],
  [{ type: 'add', element: 1 }, 'g-set'],
  [{ type: 'add', delta: 1 }, 'g-counter', 'pn-counter'],
  [{ type: 'add', delta: -1 }, 'pn-counter'],
  [{ type: 'write', key: 0, value: 1 }, 'lin-kv'],
  [{ type: 'cas', key: 0, from: 1, to: 2 }, 'lin-kv'],
  [{ type: 'read', key: 0 }, 'lin-kv'],
  [{ type: 'send', key: '1', msg: 1 }, 'kafka'],
  [{ type: 'poll', offsets: {} }, 'kafka'],
  [{ type: 'commit_offsets', offsets: {} }, 'kafka'],
  [{ type: 'list_committed_offsets', keys: [] }, 'kafka'],
  [{ type: 'txn', txn: [['r', 1, null]] }, 'txn-list-append', 'txn-rw-register'],
  [{ type: 'txn', txn: [['append', 1, 1]] }, 'txn-list-append'],
  [{ type: 'txn', txn: [['w', 1, 1]] }, 'txn-rw-register'],
];

async function start(name: string) {
  const clock = new VirtualClock();
  const sent: MaelstromMessage[] = [];
  const log: string[] = [];
  const sink = { bufferedBytes: 0, push: (it: MaelstromMessage) => sent.push(it), flush() {} };
  const node = new MaelstromNode({ sink, clock, log: (line) => log.push(line) });
  serveWorkload(node, workloadNamed(name), {
    createStore: () => new MemoryStore(),
    seed: 1,
    clock,
  });
  const ask = async (body: Body): Promise<Body | undefined> => {
    node.receive({ src: 'c0', dest: 'n0', body: { ...body, msg_id: 1 } });
    await clock.advance(100);
    // If no timer fired, the reply's promise callbacks have not run yet.
    await settled();
    return sent.pop()?.body;
  };
  await ask({ type: 'init', node_id: 'n0', node_ids: ['n0'] });
  return { ask, log };
}

const machinesIn = (text: unknown): string =>
  `${`${text}`.match(/(?<=`raft-node --machine )[\w-]+/g)}`;

for (const { name, requests: ownRequests } of workloads) {
  test(`${name} serves its own requests, and suggests the right --machine for those of other workloads`, async () => {
    const { ask, log } = await start(name);
    const untried = new Set(Object.keys(ownRequests));
    for (const [body, ...names] of requests) {
      const reply = await ask(body);
      // Sets and counters ignore a key, like any other field that they do not know.
      const ignoresKey = body.type === 'read' && 'read' in ownRequests && name !== 'lin-kv';
      if (names.includes(name) || ignoresKey) {
        assert.equal(reply?.type, `${body.type}_ok`);
        untried.delete(body.type);
      } else {
        assert.equal(reply?.['code'], body.type in ownRequests ? 12 : 10);
        assert.equal(machinesIn(reply?.['text']), `${names}`);
        assert.equal(log.filter((line) => machinesIn(line) === `${names}`).length, 1);
      }
    }
    assert.deepEqual([...untried], []);
  });
}

test('a request that belongs to no workload gets no --machine hint', async () => {
  const { ask, log } = await start('lin-kv');
  assert.equal((await ask({ type: 'dance' }))?.['text'], 'unknown type: dance');
  assert.equal(
    (await ask({ type: 'write', key: 1 }))?.['text'],
    'write request is missing the field "value"',
  );
  assert.deepEqual(log, []);
});
