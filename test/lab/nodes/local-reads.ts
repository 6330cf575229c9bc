#!/usr/bin/env node
/**
 * A Raft node with a seeded bug: it serves reads from local state. With `--who all`, every node does so; with `--who
 * leader`, only a node whose last known leader is itself.
 */

import { KeyValueMachine } from '../../../src/machine/key-value.ts';
import { RpcError } from '../../../src/maelstrom/errors.ts';
import { serveLinKv } from '../../../src/maelstrom/lin-kv.ts';
import { MaelstromNode } from '../../../src/maelstrom/node.ts';
import { MemoryStore } from '../../../src/persistence/memory.ts';

const isOnAllNodes = process.argv.includes('all');
const node = new MaelstromNode();
let machine = new KeyValueMachine();
let lastLeader = '';

// Intercept reads before they reach the real node.
const handle = node.handle.bind(node);
node.handle = (type, handler) => {
  handle(type, (body, context) => {
    const isLocal = type === 'read' && (isOnAllNodes || lastLeader === node.id);
    if (!isLocal) return handler(body as never, context);
    const result = machine.query({ kind: 'read', key: body['key'] ?? null });
    if (result.kind !== 'value') throw new RpcError(20, 'absent');
    return { type: 'read_ok', value: result.value };
  });
};
serveLinKv(node, {
  createStore: () => new MemoryStore(),
  seed: 1,
  observer: {
    onStart: (_replica, started) => {
      machine = started;
    },
    onRoleChange: ({ leader }) => {
      lastLeader = leader ?? lastLeader;
    },
  },
});
await node.run();
