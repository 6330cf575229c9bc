/** Compares the store's gRPC server with one built on `node:http2`. */

import { fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { GrpcClient } from '../../src/store/rpc/grpc/client.ts';
import { type Benchmark, firstMessageOf, formatNumber, median } from './benchmark.ts';
import { cpuMsOf } from './cpu-time.ts';

const kinds = ['src/store/rpc', 'node:http2'] as const;
const rounds = 3;
const roundMs = 1500;
const connections = 8;
const concurrentCalls = 16;

export const rpc: Benchmark = {
  name: 'rpc',
  title: 'gRPC calls',
  async measure(print) {
    const children = kinds.map((kind) =>
      fork(fileURLToPath(new URL('rpc-child.ts', import.meta.url)), [kind]),
    );
    const perSecond: Record<(typeof kinds)[number], number[]> = {
      'src/store/rpc': [],
      'node:http2': [],
    };
    try {
      const ports = await Promise.all(
        children.map((child) => firstMessageOf<number>(child, 'a server')),
      );
      for (let round = 0; round <= rounds; round++) {
        for (const [at, kind] of kinds.entries()) {
          const pid = children[at]?.pid;
          const cpuMs = cpuMsOf(pid);
          const calls = await load(ports[at] ?? 0);
          const rate = (1000 * calls) / (cpuMsOf(pid) - cpuMs);
          print(`${kind}: ${formatNumber(rate)} calls per CPU second`);
          // The first round warms up.
          if (round > 0) perSecond[kind].push(rate);
        }
      }
    } finally {
      for (const child of children) child.kill();
    }
    const raftwrightRate = median(perSecond['src/store/rpc']);
    const nodeRate = median(perSecond['node:http2']);
    return `The store's gRPC server answers ${formatNumber(raftwrightRate)} calls per CPU second, ${formatNumber(raftwrightRate / nodeRate, 1)} times the ${formatNumber(nodeRate)} of a server on
\`node:http2\`. These are medians of ${rounds} rounds, with ${concurrentCalls} open calls of 256 bytes on each of ${connections} connections.`;
  },
};

/** Runs one round of load, and returns the number of completed calls. */
async function load(port: number): Promise<number> {
  const endMs = performance.now() + roundMs;
  const request = Buffer.alloc(256, 'x');
  let calls = 0;
  const clients = await Promise.all(
    Array.from({ length: connections }, () => GrpcClient.connect(port)),
  );
  const runClient = async (client: GrpcClient): Promise<void> => {
    while (performance.now() < endMs) {
      await client.unary('/test.Test/Echo', request);
      calls++;
    }
  };
  await Promise.all(
    clients.flatMap((client) => Array.from({ length: concurrentCalls }, () => runClient(client))),
  );
  for (const client of clients) client.close();
  return calls;
}
