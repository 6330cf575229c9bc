/** Entries and snapshots are sent in messages that the network can carry. */

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import { startNode, TcpNetwork } from '../../src/library/index.ts';
import type { Settings } from '../../src/raft/index.ts';
import { eventLoopClock, freeAddresses, until } from '../cluster/transport/tcp-helpers.ts';

/** A state machine that stores strings with many characters that JSON escapes. */
class StringList {
  texts: string[] = [];
  apply(text: string): number {
    return this.texts.push(text);
  }
  query(): number {
    return this.texts.length;
  }
  snapshot() {
    return this.texts;
  }
  restore(texts: string[]): void {
    this.texts = texts;
  }
}

const limits = { maxMessageBytes: 8000, maxWaitingBytes: 1_000_000 };

async function assertLateNodeCatchesUp(t: TestContext, settings: Partial<Settings>) {
  const names = ['a', 'b', 'c'];
  const addresses = await freeAddresses(...names);
  const lost: string[] = [];
  const start = async (id: string) => {
    const observer = { onMessageLost: (peer: string, why: string) => lost.push(`${peer} ${why}`) };
    const network = new TcpNetwork({ addresses, ...limits, observer });
    const machine = () => new StringList();
    const node = await startNode({
      id,
      nodes: names,
      machine,
      storage: 'memory',
      network,
      settings,
      maxCommandBytes: 1000,
      clock: eventLoopClock,
    });
    t.after(() => node.stop());
    return node;
  };
  const [a] = await Promise.all([start('a'), start('b')]);
  const text = '"\\\u0001'.repeat(60);
  await Promise.all(Array.from({ length: 40 }, () => a?.command(text)));
  const c = await start('c');
  await until('c has caught up', () => c.queryStale() === 40);
  assert.deepEqual(
    lost.filter((line) => line.endsWith('tooLong')),
    [],
  );
}

test('appends to a lagging follower stay within a small maxMessageBytes', (t) =>
  assertLateNodeCatchesUp(t, {}));

test('snapshot chunks for a lagging follower stay within a small maxMessageBytes', (t) =>
  assertLateNodeCatchesUp(t, { snapshotEntries: 20, trailingEntries: 1 }));

test('settings that would exceed maxMessageBytes are rejected with an error that names the limit', async () => {
  const network = new TcpNetwork({ addresses: { a: '127.0.0.1:1' }, ...limits });
  const base = {
    id: 'a',
    nodes: ['a'],
    machine: () => new StringList(),
    storage: 'memory',
  } as const;
  const start = (settings: { [name: string]: number }) =>
    startNode({ ...base, network, maxCommandBytes: 1000, clock: new VirtualClock(), settings });
  await assert.rejects(start({ maxAppendBytes: 4001 }), {
    name: 'TypeError',
    message:
      "settings.maxAppendBytes must be at most 1/2 of the network's maxMessageBytes (8000), got 4001",
  });
  await assert.rejects(start({ maxSnapshotChunkBytes: 4001 }), /at most 1\/2 of the network's/);
});
