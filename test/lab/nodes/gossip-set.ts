#!/usr/bin/env node
/**
 * A grow-only set for g-set or, with the argument `broadcast`, for broadcast. Each node periodically gossips its whole
 * set. It is correct unless a node is killed. The first argument may select a seeded bug.
 */

import { canonicalJson, type Json } from '../../../src/machine/json.ts';
import { RpcError } from '../../../src/maelstrom/errors.ts';
import { MaelstromNode } from '../../../src/maelstrom/node.ts';

const [mode, workload] = process.argv.slice(2);
const node = new MaelstromNode();
const elements = new Map<string, Json>();
let requests = 0;

function sendToPeers(what: readonly Json[]): void {
  for (const other of node.nodeIds) {
    if (other !== node.id) node.send(other, { type: 'gossip', elements: what });
  }
}

function add(element: Json): void {
  const isTriggered = ++requests % 7 === 3;
  // The dropped element is still acknowledged.
  if (mode === 'deaf' && isTriggered) return;
  elements.set(canonicalJson(element), element);
  if (mode === 'phantom' && isTriggered) throw new RpcError(11, 'try again later');
  // The element is sent only once, so a partitioned node never receives it.
  if (mode === 'drops') sendToPeers([element]);
}

function all(): Json {
  const list = [...elements.values()];
  if (mode === 'doubles') list.push(...list.slice(0, 1));
  if (mode === 'invents') list.push('what nobody said');
  return mode === 'counts' ? list.length : list;
}

const extra = mode === 'extra-key' ? { version: 2 } : {};
node.handle('topology', () => {
  if (mode === 'no-topology') throw new RpcError(10, 'what is a topology?');
  return { type: 'topology_ok' };
});
node.handle('add', ({ element = null }) => {
  add(element);
  return { type: 'add_ok', ...extra };
});
node.handle('broadcast', ({ message = null }) => {
  add(message);
  return { type: 'broadcast_ok', ...extra };
});
node.handle('read', () => {
  if (mode === 'silent' && node.id === node.nodeIds[1]) throw new RpcError(11, 'not today');
  return workload === 'broadcast'
    ? { type: 'read_ok', messages: all() }
    : { type: 'read_ok', value: all() };
});
node.handle('gossip', ({ elements: received }) => {
  for (const element of received as readonly Json[]) elements.set(canonicalJson(element), element);
});
node.onInit(() => {
  if (mode !== 'drops') setInterval(() => sendToPeers([...elements.values()]), 50).unref();
});
await node.run();
