#!/usr/bin/env node
/**
 * A Raft node with a seeded bug: it serves reads from local state. With `--who all`, every node does so; with `--who
 * leader`, only a node whose last known leader is itself.
 */

import { MaelstromNode } from '../../../src/maelstrom/node.ts';
import { serveWorkload } from '../../../src/maelstrom/serve-workload.ts';
import { linKv } from '../../../src/maelstrom/workloads/lin-kv.ts';
import { MemoryStore } from '../../../src/persistence/memory.ts';
import { withLocalQueries } from './with-local-queries.ts';

const isOnAllNodes = process.argv.includes('all');
const node = new MaelstromNode();
let lastLeader = '';

serveWorkload(
  node,
  withLocalQueries(linKv, () => isOnAllNodes || lastLeader === node.id),
  {
    createStore: () => new MemoryStore(),
    seed: 1,
    observer: {
      onRoleChange: ({ leader }) => {
        lastLeader = leader ?? lastLeader;
      },
    },
  },
);
await node.run();
