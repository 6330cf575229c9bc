/**
 * An in-process cluster whose nodes use real files, JSON lines, real time and one HTTP server each. They take snapshots
 * frequently.
 */

import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough, Writable } from 'node:stream';
import type { TestContext } from 'node:test';
import { serveLinKv } from '../../../src/maelstrom/lin-kv.ts';
import { MaelstromNode } from '../../../src/maelstrom/node.ts';
import { registerNodeMetrics } from '../../../src/maelstrom/node-metrics.ts';
import { createFileStore } from '../../../src/maelstrom/workload-store.ts';
import { linKv } from '../../../src/maelstrom/workloads/lin-kv.ts';
import { registerWalMetrics } from '../../../src/observe/instruments/wal.ts';
import { Registry } from '../../../src/observe/metrics/registry.ts';
import { serveMetrics } from '../../../src/observe/metrics/server.ts';
import { defaultSettings } from '../../../src/raft/index.ts';
import { hangMs } from '../../support/process.ts';

export interface LiveCluster {
  readonly names: readonly string[];
  /** The port of each node's metrics server. */
  readonly ports: readonly number[];
  /** Scrapes a node. */
  scrape(node: number, accept?: string): Promise<{ readonly type: string; readonly text: string }>;
  /** Sends a request to a node and waits for the reply. */
  ask(
    node: number,
    body: { readonly type: string; readonly [field: string]: unknown },
  ): Promise<{
    readonly type: string;
    readonly [field: string]: unknown;
  }>;
}

interface Line {
  readonly dest: string;
  readonly body: { readonly type: string; readonly in_reply_to?: number };
}

const settings = { ...defaultSettings, snapshotEntries: 20, trailingEntries: 5 };

/** Starts and initializes a cluster, which stops when the test ends. */
export async function startLiveCluster(t: TestContext, size = 3): Promise<LiveCluster> {
  const directory = await mkdtemp(join(tmpdir(), 'raftwright-metrics-'));
  const names = Array.from({ length: size }, (_, position) => `n${position}`);
  const inputs = new Map<string, PassThrough>();
  const waiting = new Map<number, (body: Line['body']) => void>();
  const ports: number[] = [];
  const ended: Promise<void>[] = [];
  let nextId = 1;

  const route = (lines: string): void => {
    for (const line of lines.split('\n')) {
      if (line === '') continue;
      const { dest, body } = JSON.parse(line) as Line;
      const input = inputs.get(dest);
      if (input !== undefined) input.write(`${line}\n`);
      else if (body.in_reply_to !== undefined) waiting.get(body.in_reply_to)?.(body);
    }
  };
  const ask: LiveCluster['ask'] = (node, body) =>
    new Promise((resolve) => {
      const id = nextId++;
      waiting.set(id, resolve as (body: Line['body']) => void);
      const message = { src: 'c1', dest: names[node], body: { ...body, msg_id: id } };
      inputs.get(names[node] ?? '')?.write(`${JSON.stringify(message)}\n`);
    });

  t.after(async () => {
    for (const input of inputs.values()) input.end();
    await Promise.all(ended);
    // A log store may still be writing, because it is closed only when the process exits.
    await rm(directory, { recursive: true, force: true, maxRetries: 20 });
  });
  for (const name of names) {
    const input = new PassThrough();
    inputs.set(name, input);
    const registry = new Registry();
    const output = new Writable({
      write(chunk, _encoding, done) {
        route(String(chunk));
        done();
      },
    });
    const metrics = registerNodeMetrics(registry, linKv, '1.2.3', () => node.bufferedBytes);
    const wal = registerWalMetrics(registry);
    const node: MaelstromNode = new MaelstromNode({
      input,
      output,
      observer: metrics.node,
      log: () => {},
    });
    serveLinKv(node, {
      createStore: () => createFileStore(join(directory, name), node, linKv, wal),
      seed: 7,
      requestTimeoutMs: hangMs,
      settings,
      observer: metrics.workload,
    });
    ended.push(node.run());
    const server = await serveMetrics({
      registry,
      basePort: 0,
      position: 0,
      log: () => {},
    });
    assert.ok(server !== null);
    t.after(() => server.close());
    ports.push(server.port);
  }
  await Promise.all(
    names.map((name, node) => ask(node, { type: 'init', node_id: name, node_ids: names })),
  );
  return {
    names,
    ports,
    ask,
    async scrape(node, accept) {
      const response = await fetch(`http://127.0.0.1:${ports[node]}/metrics`, {
        headers: accept === undefined ? {} : { accept },
        signal: AbortSignal.timeout(hangMs),
      });
      return { type: response.headers.get('content-type') ?? '', text: await response.text() };
    },
  };
}

/** Sends enough write, read and cas requests to every node that each takes a snapshot. */
export async function runLoad({ names, ask }: LiveCluster): Promise<void> {
  for (let round = 0; round < 15; round++) {
    await Promise.all(
      names.flatMap((_, node) => [
        ask(node, { type: 'write', key: node, value: `värde ${round}` }),
        ask(node, { type: 'read', key: node }),
        ask(node, {
          type: 'cas',
          key: 'k',
          from: round,
          to: round + 1,
          create_if_not_exists: true,
        }),
      ]),
    );
  }
}
