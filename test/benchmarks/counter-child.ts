/** A replicated counter on `startNode` with default settings. It speaks the line protocol of counter-cluster.ts. */

import { createInterface } from 'node:readline';
import { pathToFileURL } from 'node:url';
import { trusted } from '../cluster/transport/certificates.ts';
import { repositoryFile } from '../support/process.ts';
import type { CounterOptions, Load, LoadResults, Request } from './counter-cluster.ts';

// The bundle, as programs load it.
const bundle = pathToFileURL(repositoryFile('dist/programs/entry-library.js')).href;
const { startNode, TcpNetwork }: typeof import('../../src/library/index.ts') = await import(bundle);

class Counter {
  #total = 0;

  apply({ add }: { add: number; pad: string }): number {
    this.#total += add;
    return this.#total;
  }

  query(_query: undefined): number {
    return this.#total;
  }

  snapshot(): number {
    return this.#total;
  }

  restore(total: number): void {
    this.#total = total;
  }
}

const { id, directory, addresses, hasTls }: CounterOptions = JSON.parse(process.argv[2] ?? '');
const node = await startNode({
  id,
  nodes: Object.keys(addresses),
  machine: () => new Counter(),
  storage: { directory },
  network: new TcpNetwork({ addresses, ...(hasTls && { tls: { ...trusted, ca: trusted.cert } }) }),
});

/** Calls an operation in a closed loop. */
async function measure({ kind, callers, ms, bytes }: Load): Promise<LoadResults> {
  const pad = Buffer.alloc(bytes - '{"add":1,"pad":""}'.length, 'x').toString();
  const operation = kind === 'write' ? () => node.command({ add: 1, pad }) : () => node.query();
  const latencies: number[] = [];
  const startMs = performance.now();
  let errors = 0;
  const call = async (): Promise<void> => {
    for (let atMs = performance.now(); atMs < startMs + ms; atMs = performance.now()) {
      try {
        await operation();
        latencies.push(performance.now() - atMs);
      } catch {
        errors++;
      }
    }
  };
  await Promise.all(Array.from({ length: callers }, call));
  const seconds = (performance.now() - startMs) / 1000;
  const count = latencies.length;
  const p99Ms = Float64Array.from(latencies).sort()[Math.floor(0.99 * count)] ?? 0;
  return { count, seconds, p99Ms, errors };
}

for await (const line of createInterface({ input: process.stdin })) {
  const request: Request = JSON.parse(line);
  const response =
    request.kind === 'status'
      ? { isLeader: node.leader === id, total: node.queryStale() }
      : await measure(request);
  process.stdout.write(`${JSON.stringify(response)}\n`);
}
await node.stop();
