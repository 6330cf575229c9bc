#!/usr/bin/env node
/**
 * A Raft node with a seeded bug: it serves read-only requests from local state. The argument names the workload.
 */

import { MaelstromNode } from '../../../src/maelstrom/node.ts';
import { serveWorkload } from '../../../src/maelstrom/serve-workload.ts';
import type { AnyWorkload } from '../../../src/maelstrom/workload.ts';
import { workloads } from '../../../src/maelstrom/workloads/index.ts';
import { MemoryStore } from '../../../src/persistence/memory.ts';

const right = workloads.find(({ name }) => name === process.argv[2]);
if (right === undefined) throw new Error(`unknown workload "${process.argv[2]}"`);
let machine = right.machine.create();

const wrong: AnyWorkload = {
  ...right,
  requests: Object.fromEntries(
    Object.entries(right.requests).map(([type, request]) => [
      type,
      {
        ...request,
        toOperation(body) {
          const asked = request.toOperation(body);
          if (asked.kind !== 'query') return asked;
          return { kind: 'nothing', reply: request.toReply(machine.query(asked.query), body) };
        },
      },
    ]),
  ),
};

const node = new MaelstromNode();
serveWorkload(node, wrong, {
  createStore: () => new MemoryStore(),
  seed: 1,
  observer: {
    onStart: (_replica, started) => {
      machine = started;
    },
  },
});
await node.run();
