/** Tests a user's state machine that keeps its state in the storage engine. */

import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { LocalNetwork, type Network, type RaftNode, startNode } from '../../src/library/index.ts';
import { Words, type Write } from './words.ts';

/** Starts and stops the nodes a, b and c. */
function clusterFor(t: TestContext, network: Network) {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-words-'));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  const machines = new Map<string, Words>();
  const start = async (id: string): Promise<RaftNode<Write, string, string | null>> => {
    const node = await startNode<Write, string, string | null, number>({
      id,
      nodes: ['a', 'b', 'c'],
      machine: () => {
        const machine = new Words(join(directory, `${id}-words`));
        // startNode creates a second machine, to compare the initial states.
        if (!machines.has(id)) machines.set(id, machine);
        return machine;
      },
      storage: { directory: join(directory, id), segmentBytes: 4096 },
      network,
      settings: { snapshotEntries: 20, trailingEntries: 5, maxSnapshotChunkBytes: 1000 },
      timeoutMs: 60_000,
    });
    t.after(() => stop(id, node));
    return node;
  };
  const stop = async (id: string, node: Awaited<ReturnType<typeof start>>): Promise<void> => {
    await node.stop();
    await machines.get(id)?.files.close();
    machines.delete(id);
  };
  return { directory, machines, start, stop };
}

test("MachineEngine's SSTables serve as the snapshot for restarts and for lagging followers", async (t) => {
  const { directory, machines, start, stop } = clusterFor(t, new LocalNetwork({ delayMs: 0 }));
  const [a, b, c] = [await start('a'), await start('b'), await start('c')];
  const write = async (node: typeof a, from: number, to: number): Promise<void> => {
    for (let at = from; at < to; at++) {
      const before = at < 30 ? null : `value ${at - 30}`;
      assert.equal(await node.command([`key ${at % 30}`, `value ${at}`]), before);
    }
  };
  await write(a, 0, 50);
  await stop('c', c);
  await write(a, 50, 150);
  const again = await start('c');
  for (let at = 120; at < 150; at++)
    assert.equal(await again.query(`key ${at % 30}`), `value ${at}`);
  assert.equal(machines.get('c')?.writes, 150);
  for (const key of ['', ' ']) await assert.rejects(again.query(key), RangeError);
  const files = readdirSync(join(directory, 'c-words'));
  assert.ok(
    files.some((name) => name.endsWith('.table')),
    files.join(),
  );
  await assert.rejects(a.backup(join(directory, 'backup')), /the files of a machine/);
  for (const [id, node] of [
    ['a', a],
    ['b', b],
    ['c', again],
  ] as const)
    await stop(id, node);
  const restarted = [await start('a'), await start('b')];
  for (const node of restarted) assert.equal(await node.query('key 5'), 'value 125');
});

test('a node that needs a second snapshot receives only the files that were not in the first snapshot', async (t) => {
  const inner = new LocalNetwork({ delayMs: 0 });
  let bytesForC = 0;
  const { start, stop } = clusterFor(t, {
    maxMessageBytes: inner.maxMessageBytes,
    open: (endpoint) =>
      inner.open({
        ...endpoint,
        receive(from, message) {
          if (endpoint.id === 'c') bytesForC += message.length;
          endpoint.receive(from, message);
        },
      }),
  });
  let [a, , c] = [await start('a'), await start('b'), await start('c')];
  // Commit a command first, because a leader rejects membership changes until it has committed an entry.
  await a.command(['first', '']);
  // Make `a` the only voter so that it stays leader. Another leader would send different SSTables.
  await a.changeMembership(['a'], ['b', 'c']);
  const catchUp = async (prefix: string, value: string): Promise<number> => {
    await stop('c', c);
    for (let at = 100; at < 150; at++) await a.command([`${prefix} ${at}`, value]);
    bytesForC = 0;
    c = await start('c');
    assert.equal(await c.query(`${prefix} 100`), value);
    return bytesForC;
  };
  const first = await catchUp('large', 'x'.repeat(5000));
  const second = await catchUp('a small', 'x');
  assert.equal((await c.query('large 120'))?.length, 5000);
  assert.ok(first > 200_000 && second < first / 2, `snapshots of ${first} and ${second} bytes`);
});
