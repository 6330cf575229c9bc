/** A cluster for any workload (lin-kv by default), on virtual time and a simulated Maelstrom network. */

import { linKvProtocol } from '../../src/lab/check/workloads/lin-kv.ts';
import type { Latency } from '../../src/lab/model/network/latency.ts';
import { type Grudge, MaelstromNetwork } from '../../src/lab/model/network/maelstrom-network.ts';
import { Rng } from '../../src/lab/model/rng.ts';
import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import { Client } from '../../src/lab/model/workload/client.ts';
import type { LinKvOptions } from '../../src/maelstrom/lin-kv.ts';
import type { Body } from '../../src/maelstrom/message.ts';
import { MaelstromNode } from '../../src/maelstrom/node.ts';
import type { Reply } from '../../src/maelstrom/node-options.ts';
import type { ServingReplica } from '../../src/maelstrom/observer.ts';
import { serveWorkload } from '../../src/maelstrom/serve-workload.ts';
import type { AnyWorkload } from '../../src/maelstrom/workload.ts';
import { linKv } from '../../src/maelstrom/workloads/lin-kv.ts';
import { MemoryStore } from '../../src/persistence/memory.ts';

/** The reply that a client received, and its latency. */
export interface TimedReply {
  /** Null if no reply arrived. */
  readonly body: Body | null;
  readonly tookMs: number;
}

/** The node options that a test overrides. */
export type NodeExtras = Partial<
  Pick<
    LinKvOptions,
    'createStore' | 'observer' | 'settings' | 'leaseReads' | 'requestTimeoutMs' | 'args'
  >
>;

export class VirtualCluster {
  readonly clock: VirtualClock = new VirtualClock();
  readonly names: readonly string[];
  readonly replicas: Map<string, ServingReplica> = new Map();
  /** Messages between nodes so far. */
  readonly sent: { readonly from: string; readonly type: string; readonly atMs: number }[] = [];
  readonly #network: MaelstromNetwork;
  readonly #seed: number;
  readonly #extrasOf: (name: string, clock: VirtualClock) => NodeExtras;
  readonly #workload: AnyWorkload;
  readonly #sentTo = new Map<string, number>();
  #clients = 0;

  private constructor(
    size: number,
    latency: Latency,
    seed: number,
    extrasOf: (name: string, clock: VirtualClock) => NodeExtras,
    workload: AnyWorkload,
  ) {
    this.#workload = workload;
    this.#seed = seed;
    this.#extrasOf = extrasOf;
    this.names = Array.from({ length: size }, (_, position) => `n${position}`);
    this.#network = new MaelstromNetwork({
      clock: this.clock,
      rng: new Rng(seed + 2),
      latency,
      onEvent: (event, { message: { src, dest, body } }) => {
        const isBetweenNodes = this.names.includes(src) && this.names.includes(dest);
        if (event === 'send' && isBetweenNodes)
          this.sent.push({ from: src, type: body.type, atMs: this.clock.now() });
        if (event === 'send') this.#sentTo.set(dest, this.messagesTo(dest) + 1);
      },
    });
  }

  /** A cluster that has a leader. */
  static async start(
    size: number,
    latency: Latency = { meanMs: 0.5, distribution: 'constant' },
    seed = 5,
    extrasOf: (name: string, clock: VirtualClock) => NodeExtras = () => ({}),
    workload: AnyWorkload = linKv,
  ): Promise<VirtualCluster> {
    const cluster = new VirtualCluster(size, latency, seed, extrasOf, workload);
    cluster.#network.add('c0', 'client', () => {});
    for (const name of cluster.names) cluster.#startNode(name);
    for (const name of cluster.names) cluster.#initialize(name);
    await cluster.clock.advance(3000);
    return cluster;
  }

  /** Kills and restarts a node. Its log store comes from the test's `NodeExtras`. */
  restart(name: string): void {
    this.replicas.get(name)?.stop();
    this.#startNode(name);
    this.#initialize(name);
  }

  #initialize(name: string): void {
    const body = { type: 'init', msg_id: 1, node_id: name, node_ids: this.names as string[] };
    this.#network.send({ src: 'c0', dest: name, body });
  }

  #startNode(name: string): void {
    const { clock } = this;
    const sink = {
      bufferedBytes: 0,
      push: (message: Parameters<MaelstromNetwork['send']>[0]) => this.#network.send(message),
      flush() {},
    };
    const node = new MaelstromNode({ sink, clock, log: () => {} });
    const { observer = {}, ...extras } = this.#extrasOf(name, clock);
    serveWorkload(node, this.#workload, {
      createStore: () => new MemoryStore(),
      seed: this.#seed,
      clock,
      ...extras,
      observer: {
        ...observer,
        onStart: (replica, machine, sessions) => {
          this.replicas.set(name, replica);
          observer.onStart?.(replica, machine as never, sessions);
        },
      },
    });
    this.#network.add(name, 'server', ({ message }) => node.receive(message));
  }

  /** The number of messages between nodes so far. */
  get messages(): number {
    return this.sent.length;
  }

  /** Limits the traffic between nodes to `capacity` messages per second. */
  limit(capacity: number): void {
    this.#network.limit(capacity);
  }

  /** The number of messages queued because of the network's rate limit. */
  get congestion(): number {
    return this.#network.congestion;
  }

  /** The only node that considers itself the leader. */
  get leader(): string {
    const leaders = this.names.filter((name) => this.#statusOf(name)?.role === 'leader');
    if (leaders.length !== 1) throw new Error(`expected one leader, found [${leaders.join()}]`);
    return leaders[0] ?? '';
  }

  get followers(): readonly string[] {
    return this.names.filter((name) => name !== this.leader);
  }

  get terms(): readonly (number | undefined)[] {
    return this.names.map((name) => this.#statusOf(name)?.currentTerm);
  }

  #statusOf(name: string): ReturnType<ServingReplica['status']> | undefined {
    return this.replicas.get(name)?.status();
  }

  partition(grudge: Grudge): void {
    this.#network.partition(grudge);
  }

  heal(): void {
    this.#network.heal();
  }

  /** Cuts all links of a node, in both directions. */
  isolate(name: string): void {
    const others = this.names.filter((other) => other !== name);
    this.partition(
      new Map([
        [name, new Set(others)],
        ...others.map((other) => [other, new Set([name])] as const),
      ]),
    );
  }

  /** The number of messages sent to a recipient so far. */
  messagesTo(name: string): number {
    return this.#sentTo.get(name) ?? 0;
  }

  /** Sends a message to a node without expecting a reply. */
  sendOneWay(node: string, body: Body): void {
    this.#network.send({ src: 'c0', dest: node, body });
  }

  /** Sends a request, advances time, and returns the whole reply. */
  async askAndWait(node: string, body: Body): Promise<Reply> {
    const pending = this.ask(node, body);
    await this.clock.advance(5000);
    const { body: reply } = await pending;
    if (reply === null) throw new Error(`${node} did not reply to ${body.type}`);
    const { in_reply_to: _, ...rest } = reply;
    return rest as Reply;
  }

  /** Sends a write or a read to a node. The reply arrives only when the test advances virtual time. */
  async write(node: string, key: number, value: number): Promise<TimedReply> {
    return await this.ask(node, linKvProtocol.toRequest({ f: 'write', key, value }));
  }

  async read(node: string, key: number): Promise<TimedReply> {
    return await this.ask(node, linKvProtocol.toRequest({ f: 'read', key, value: null }));
  }

  /** Sends a request to a node. The reply arrives only when the test advances virtual time. */
  async ask(node: string, request: Parameters<Client['call']>[1]): Promise<TimedReply> {
    const startMs = this.clock.now();
    const client = new Client(this.#network, this.clock, `c${1 + this.#clients++}`);
    const body = await client.call(node, request, 5000);
    return { body, tookMs: this.clock.now() - startMs };
  }
}
