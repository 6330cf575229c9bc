/** A new cluster on a slow network elects its leader quickly, and under a test harness no client waits for that. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import { holdInitReply } from '../../src/maelstrom/quirks/init-reply.ts';
import type { Launcher } from '../../src/maelstrom/quirks/test-run.ts';
import { flushEvents, StreamedNode } from './streams.ts';
import { VirtualCluster } from './virtual-cluster.ts';

test('the first election takes two round trips, at any latency', async () => {
  for (const size of [3, 5, 9]) {
    for (const meanMs of [100, 300, 1000]) {
      const elections: number[] = [];
      const cluster = await VirtualCluster.start(
        size,
        { meanMs, distribution: 'constant' },
        size,
        (_, clock) => ({
          observer: {
            onRoleChange: ({ role }) => void (role === 'leader' && elections.push(clock.now())),
          },
        }),
      );
      await cluster.clock.advance(8 * meanMs);
      assert.equal(elections.length, 1);
      assert.ok(
        (elections[0] ?? 0) < 4 * meanMs + 200,
        `${size} nodes, ${meanMs} ms: ${elections}`,
      );
    }
  }
});

/** Sends `init` to a node whose replica has not caught up, and then a peer's request. */
async function start(launcher: Launcher | null, client = 'c1') {
  const clock = new VirtualClock();
  const raft = { hasCaughtUp: false };
  const node = new StreamedNode((it) => {
    it.handle('ping', () => ({ type: 'ping_ok' }));
    holdInitReply(it, () => raft.hasCaughtUp, launcher, { clock, uptimeMs: () => clock.now() });
  });
  node.send({ type: 'init', msg_id: 1, node_id: 'n1', node_ids: ['n1', 'n2'] }, client);
  await node.ask({ type: 'ping' }, 'n2');
  const isAnsweredAfter = async (ms: number): Promise<boolean> => {
    await clock.advance(ms);
    await flushEvents();
    return node.messages.some(({ body }) => body.type === 'init_ok');
  };
  return { raft, isAnsweredAfter };
}

test('under Maelstrom and the harness, a new node answers init once it has caught up', async () => {
  for (const launcher of ['maelstrom', 'harness'] as const) {
    const { raft, isAnsweredAfter } = await start(launcher);
    assert.equal(await isAnsweredAfter(3000), false);
    raft.hasCaughtUp = true;
    assert.equal(await isAnsweredAfter(20), true);
  }
});

test("a node without a quorum answers init within Maelstrom's timeout", async () => {
  const { isAnsweredAfter } = await start('maelstrom');
  assert.equal(await isAnsweredAfter(7100), true);
});

test('after a restart, and under any other launcher, a node answers init at once', async () => {
  assert.equal(await (await start('maelstrom', 'c9')).isAnsweredAfter(0), true);
  assert.equal(await (await start(null)).isAnsweredAfter(0), true);
});
