#!/usr/bin/env node
/**
 * A g-counter or pn-counter node that periodically gossips all per-node sums. It is correct unless a node is killed. An
 * optional argument selects a seeded bug.
 */

import { RpcError } from '../../../src/maelstrom/errors.ts';
import { MaelstromNode } from '../../../src/maelstrom/node.ts';

const [mode] = process.argv.slice(2);
const node = new MaelstromNode();
/** The sum and count of each node's adds. */
const sums = new Map<string, { readonly sum: number; readonly count: number }>();
let requests = 0;

node.handle('add', ({ delta }) => {
  const { sum, count } = sums.get(node.id) ?? { sum: 0, count: 0 };
  const isTriggered = ++requests % 7 === 3;
  // Simulates a retry after a lost reply.
  const times = mode === 'twice' && isTriggered ? 2 : mode === 'forgets' && isTriggered ? 0 : 1;
  sums.set(node.id, { sum: sum + times * Number(delta), count: count + 1 });
  if (mode === 'phantom' && isTriggered) throw new RpcError(11, 'try again later');
  return { type: 'add_ok', ...(mode === 'extra-key' ? { value: 1 } : {}) };
});
node.handle('read', () => {
  const value = [...sums.values()].reduce((total, { sum }) => total + sum, 0);
  if (mode === 'boasts') return { type: 'read_ok', value: value + 1_000_000 };
  return { type: 'read_ok', value: mode === 'text' ? `${value}` : value };
});
node.handle('gossip', ({ sums: received }) => {
  for (const [name, of] of Object.entries(received as object)) {
    if (of.count > (sums.get(name)?.count ?? 0)) sums.set(name, of);
  }
});
node.onInit(() => {
  setInterval(() => {
    for (const other of node.nodeIds) {
      if (other === node.id || mode === 'loner') continue;
      node.send(other, { type: 'gossip', sums: Object.fromEntries(sums) });
    }
  }, 50).unref();
});
await node.run();
