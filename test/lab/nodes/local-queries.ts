#!/usr/bin/env node
/**
 * A Raft node with a seeded bug: it serves read-only requests from local state. The argument names the workload.
 */

import { MaelstromNode } from '../../../src/maelstrom/node.ts';
import { serveWorkload } from '../../../src/maelstrom/serve-workload.ts';
import type { AnyWorkload } from '../../../src/maelstrom/workload.ts';
import { MemoryStore } from '../../../src/persistence/memory.ts';
import { workloads } from '../../maelstrom/workloads/all.ts';

const correct = workloads.find(({ name }) => name === process.argv[2]);
if (correct === undefined) throw new Error(`unknown workload "${process.argv[2]}"`);
let machine = correct.machine.create();

const broken: AnyWorkload = {
  ...correct,
  requests: Object.fromEntries(
    Object.entries(correct.requests).map(([type, request]) => [
      type,
      {
        ...request,
        toOperation(body) {
          const operation = request.toOperation(body);
          if (operation.kind !== 'query') return operation;
          return { kind: 'nothing', reply: request.toReply(machine.query(operation.query), body) };
        },
      },
    ]),
  ),
};

const node = new MaelstromNode();
serveWorkload(node, broken, {
  createStore: () => new MemoryStore(),
  seed: 1,
  observer: {
    onStart: (_replica, started) => {
      machine = started;
    },
  },
});
await node.run();
