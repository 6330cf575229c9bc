/** TCP clusters with data directories, and helpers that corrupt their files. */

import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readdirSync, readFileSync } from 'node:fs';
import { open, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import {
  type CorruptionEvent,
  type NodeOptions,
  type RaftNode,
  startNode,
  TcpNetwork,
} from '../../src/library/index.ts';
import { Registry } from '../../src/observe/metrics/index.ts';
import { eventLoopClock, freeAddresses, until } from '../cluster/transport/tcp-helpers.ts';

export const longTimeout = { timeoutMs: 600_000 };

/** Returns the state machine factory and other options for the node with this data directory. */
type OptionsOf<C, Q, R, S> = (
  directory: string,
) => Pick<NodeOptions<C, Q, R, S>, 'machine'> & Partial<NodeOptions<C, Q, R, S>>;

export class TcpCluster<C, Q, R, S> {
  readonly root: string = mkdtempSync(join(tmpdir(), 'raftwright-test-'));
  addresses: { readonly [node: string]: string } = {};
  /** The release with which nodes start. */
  library: { startNode: typeof startNode; TcpNetwork: typeof TcpNetwork } = {
    startNode,
    TcpNetwork,
  };
  readonly #optionsOf: OptionsOf<C, Q, R, S>;
  readonly #nodes: readonly string[];
  readonly #started = new Map<string, { events: CorruptionEvent[]; registry: Registry }>();
  readonly #running = new Map<string, RaftNode<C, Q, R>>();

  constructor(
    t: TestContext,
    optionsOf: OptionsOf<C, Q, R, S>,
    nodes: readonly string[] = ['a', 'b', 'c'],
  ) {
    this.#optionsOf = optionsOf;
    this.#nodes = nodes;
    t.after(async () => {
      await Promise.all([...this.#running.values()].map((node) => node.stop()));
      await rm(this.root, { recursive: true, maxRetries: 5 });
    });
  }

  /** Bootstraps the cluster, and submits the command once through each node. */
  async bootstrap(command: C, overrides: Partial<NodeOptions<C, Q, R, S>> = {}): Promise<void> {
    this.addresses = await freeAddresses(...this.#nodes);
    const all = await Promise.all(this.#nodes.map((id) => this.start(id, overrides)));
    for (const node of all) await node.command(command, longTimeout);
  }

  async start(
    id: string,
    overrides: Partial<NodeOptions<C, Q, R, S>> = {},
  ): Promise<RaftNode<C, Q, R>> {
    await this.#running.get(id)?.stop();
    const events: CorruptionEvent[] = [];
    const registry = new Registry();
    this.#started.set(id, { events, registry });
    const node = await this.library.startNode({
      id,
      nodes: this.#nodes,
      clock: eventLoopClock,
      storage: { directory: join(this.root, id) },
      network: new this.library.TcpNetwork({ addresses: this.addresses }),
      metrics: { registry, version: '1' },
      ...this.#optionsOf(join(this.root, id)),
      ...overrides,
      observer: { onDamage: (event) => events.push(event), ...overrides.observer },
    });
    this.#running.set(id, node);
    return node;
  }

  nodeOf(id: string): RaftNode<C, Q, R> {
    return this.#running.get(id) ?? assert.fail(id);
  }

  eventsOf(id: string): readonly CorruptionEvent[] {
    return this.#started.get(id)?.events ?? [];
  }

  /** The kinds of a node's `onDamage` events. `waiting` is omitted, because it depends on the speed of the host. */
  eventKindsOf(id: string): string[] {
    return this.eventsOf(id).flatMap(({ kind }) => (kind === 'waiting' ? [] : kind));
  }

  untilReported(id: string, pattern: RegExp): Promise<void> {
    return until(`${id} reports ${pattern}`, () =>
      this.eventsOf(id).some(({ message }) => pattern.test(message)),
    );
  }

  /** The failure reasons of a node's health checks. */
  probe(id: string, name: 'livez' | 'readyz'): string {
    const results = this.#started
      .get(id)
      ?.registry.healthChecks(name)
      .map(({ check }) => check());
    return (results ?? []).flatMap((result) => (result.ok ? [] : result.reason)).join('; ');
  }

  /** Flips a bit in an early record of a node's log. */
  corruptLog(id: string): Promise<void> {
    return flipBit(firstFileEndingIn(join(this.root, id), '.wal'), 250);
  }

  /** The quarantine folders of a node. */
  quarantineFoldersOf(id: string): string[] {
    const folder = join(this.root, id, 'damaged');
    return existsSync(folder) ? filesEndingIn(folder, '') : [];
  }

  /** The cluster ID that is stored in a node's directory. */
  clusterIdOf(id: string): string {
    return JSON.parse(readFileSync(join(this.root, id, 'cluster.json'), 'utf8')).state.cluster.id;
  }
}

export const filesEndingIn = (directory: string, suffix: string): string[] =>
  readdirSync(directory)
    .filter((name) => name.endsWith(suffix))
    .sort()
    .map((name) => join(directory, name));

export const firstFileEndingIn = (directory: string, suffix: string): string =>
  filesEndingIn(directory, suffix)[0] ?? assert.fail(`${directory} has no ${suffix}`);

export async function flipBit(path: string, position: number): Promise<void> {
  const file = await open(path, 'r+');
  const { buffer } = await file.read(Buffer.alloc(1), 0, 1, position);
  await file.write(Buffer.of(buffer.readUInt8() ^ 1), 0, 1, position);
  await file.close();
}
