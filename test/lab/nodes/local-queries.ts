#!/usr/bin/env node
/**
 * A Raft node with a seeded bug: it serves read-only requests from local state. The argument names the workload.
 */

import { MaelstromNode } from '../../../src/maelstrom/node.ts';
import { serveWorkload } from '../../../src/maelstrom/serve-workload.ts';
import { MemoryStore } from '../../../src/persistence/memory.ts';
import { workloads } from '../../maelstrom/workloads/all.ts';
import { withLocalQueries } from './with-local-queries.ts';

const correct = workloads.find(({ name }) => name === process.argv[2]);
if (correct === undefined) throw new Error(`unknown workload "${process.argv[2]}"`);

const node = new MaelstromNode();
serveWorkload(node, withLocalQueries(correct), { createStore: () => new MemoryStore(), seed: 1 });
await node.run();
