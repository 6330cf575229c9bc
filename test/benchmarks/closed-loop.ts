/** Compares `bin/lin-kv` with the minimal example node, for clients that wait for each reply. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MaelstromNetwork } from '../../src/lab/model/network/maelstrom-network.ts';
import { Client } from '../../src/lab/model/workload/client.ts';
import { Cluster } from '../../src/lab/run/harness/cluster.ts';
import type { Body } from '../../src/maelstrom/message.ts';
import { createRandom } from '../../src/raft/index.ts';
import { realClock } from '../../src/replica/index.ts';
import { repositoryFile } from '../support/process.ts';
import { type Benchmark, formatNumber, median, table } from './benchmark.ts';

const nodeCounts = [3, 5];
const clientCounts = [1, 10, 100];
const rounds = 3;
const warmUpSeconds = 3;
const seconds = 4;
const clientTimeoutMs = 1000;

/** A client moves to the next node after this many requests, so that no result depends on which node leads. */
const requestsPerNode = 50;

export const closedLoop: Benchmark = {
  name: 'closed-loop',
  title: 'Clients that wait for each reply',
  async measure(print) {
    const rows = [['nodes', 'clients', '`bin/lin-kv`, op/s', 'the minimal node, op/s', 'ratio']];
    for (const nodeCount of nodeCounts) {
      for (const clientCount of clientCounts) {
        const row = await compare(nodeCount, clientCount);
        print(row.join('  '));
        rows.push(row);
      }
    }
    return `Each client sends its next read, write or cas as soon as it has a reply, on a network without delay. [The minimal
node](learn/guide/building-a-node.md) drives the same Raft core, but has no log file, sessions, retries, validation or metrics.
The two programs alternate for ${rounds} rounds of ${seconds} s, each after a warm-up of ${warmUpSeconds} s. The table shows the medians.

${table(rows)}`;
  },
};

async function compare(nodeCount: number, clientCount: number): Promise<string[]> {
  const pairs: { readonly own: number; readonly minimal: number }[] = [];
  for (let round = 0; round < rounds; round++) {
    pairs.push({
      own: await throughputOf('bin/lin-kv', nodeCount, clientCount),
      minimal: await throughputOf('examples/bin/minimal-node', nodeCount, clientCount),
    });
  }
  return [
    String(nodeCount),
    String(clientCount),
    formatNumber(median(pairs.map(({ own }) => own))),
    formatNumber(median(pairs.map(({ minimal }) => minimal))),
    formatNumber(median(pairs.map(({ own, minimal }) => own / minimal)), 2),
  ];
}

/** Starts a cluster, and returns the number of operations that it answers per second. */
async function throughputOf(bin: string, nodeCount: number, clientCount: number): Promise<number> {
  const directory = mkdtempSync(join(tmpdir(), 'raftwright-benchmark-'));
  const nodes = Array.from({ length: nodeCount }, (_, position) => `n${position}`);
  const network = new MaelstromNetwork({
    clock: realClock,
    random: createRandom(1),
    latency: { meanMs: 0, distribution: 'constant' },
    onEvent: () => {},
  });
  const cluster = new Cluster({
    nodes,
    bin: repositoryFile(bin),
    args: [],
    env: { TMPDIR: directory },
    logDirectory: directory,
    network,
    clock: realClock,
    onBadLine: ({ node, problem }) => {
      throw new Error(`node ${node} printed an invalid message: ${problem}`);
    },
    onStderrLine: () => {},
    onRestarted: () => {},
    onOverflow: () => {},
  });
  const clients = Array.from(
    { length: clientCount },
    (_, position) => new Client(network, realClock, `c${100 + position}`),
  );
  try {
    await cluster.start();
    await runClients(clients, nodes, warmUpSeconds);
    return (await runClients(clients, nodes, seconds)) / seconds;
  } finally {
    await cluster.stop();
    rmSync(directory, { recursive: true });
  }
}

/** Returns the number of operations that got a result. A missing key and a cas mismatch are results too. */
async function runClients(
  clients: readonly Client[],
  nodes: readonly string[],
  durationSeconds: number,
): Promise<number> {
  const endMs = realClock.now() + 1000 * durationSeconds;
  let answered = 0;
  const run = async (client: Client, position: number): Promise<void> => {
    for (let count = position; realClock.now() < endMs; count++) {
      const node = nodes[(position + Math.floor(count / requestsPerNode)) % nodes.length] ?? '';
      const reply = await client.call(node, requestAt(count), clientTimeoutMs);
      if (reply !== null && (reply.type !== 'error' || Number(reply['code']) >= 20)) answered++;
    }
  };
  await Promise.all(clients.map(run));
  return answered;
}

function requestAt(count: number): Body {
  const key = Math.floor(count / 3) % 10;
  if (count % 3 === 0) return { type: 'read', key };
  if (count % 3 === 1) return { type: 'write', key, value: count % 5 };
  return { type: 'cas', key, from: count % 5, to: count % 4 };
}
