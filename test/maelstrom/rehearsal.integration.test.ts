/** A rehearsal runs a whole cluster, and leaves nothing behind. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type LoggedCommand, serveLinKv } from '../../src/maelstrom/lin-kv.ts';
import { rehearse } from '../../src/maelstrom/rehearsal.ts';
import { MemoryStore } from '../../src/persistence/memory.ts';

const timers = (): number =>
  process.getActiveResourcesInfo().filter((kind) => kind === 'Timeout').length;

async function committedIn(maxMs: number): Promise<number> {
  const stores: MemoryStore<LoggedCommand>[] = [];
  const createStore = (): MemoryStore<LoggedCommand> => {
    const store = new MemoryStore<LoggedCommand>();
    stores.push(store);
    return store;
  };
  const timersBefore = timers();
  await rehearse(maxMs, (node) => serveLinKv(node, { createStore, seed: 0 }));
  // Its nodes have stopped: no timer is set again.
  while (timers() > timersBefore) await new Promise((resolve) => setImmediate(resolve));
  assert.equal(stores.length, 3);
  const [state] = await Promise.all(stores.map((store) => store.load()));
  return state?.entries.length ?? 0;
}

test('a rehearsal ends by itself, after a few thousand operations', async () => {
  const entries = await committedIn(600_000);
  assert.ok(entries > 1500, `${entries} entries`);
});

test('a rehearsal ends when its time is over', async () => {
  const entries = await committedIn(1);
  assert.ok(entries < 1500, `${entries} entries`);
});
