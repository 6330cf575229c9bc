/** A simulated network of `Router` nodes, running on virtual time. */

import { VirtualClock } from '../../src/lab/model/time/virtual-clock.ts';
import { asNodeId, type NodeId } from '../../src/raft/index.ts';
import { type Packet, type PeerMessageKind, Router } from '../../src/replica/index.ts';

export interface TestMessage {
  readonly kind: PeerMessageKind;
  readonly from: NodeId;
  readonly to: NodeId;
  readonly text: string;
}

/** Nodes that answer every request, with links that a test cuts. */
export class RelayNetwork {
  readonly clock: VirtualClock = new VirtualClock();
  readonly nodes: readonly NodeId[];
  readonly transports: Map<NodeId, Router<TestMessage>> = new Map();
  readonly delivered: TestMessage[] = [];
  readonly lost: { readonly at: NodeId; readonly peer: NodeId }[] = [];
  /** Links that do not work, as `from>to`. */
  readonly cut: Set<string> = new Set();
  readonly down: Set<NodeId> = new Set();
  packets = 0;
  /** How many of `packets` belong to link probes. */
  probePackets = 0;
  /** How many times each packet is delivered. */
  copies = 1;
  delayMs = 1;
  /** How long a node takes to answer a request. */
  responseDelayMs = 0;
  /** The response timeout that the simulated network reports for each link. */
  responseTimeoutMs = 0;
  /** The extra latency of each link, keyed by `from>to`. */
  readonly extraMs: Map<string, number> = new Map();
  #incarnations = 1;

  constructor(size: number) {
    this.nodes = Array.from({ length: size }, (_, position) => asNodeId(`n${position}`));
    for (const id of this.nodes) this.transports.set(id, this.#open(id));
  }

  /** Restarts a node as a new incarnation. */
  restart(position: number): void {
    const id = this.node(position);
    this.transports.get(id)?.stop();
    this.transports.set(id, this.#open(id));
  }

  #open(id: NodeId): Router<TestMessage> {
    return new Router<TestMessage>({
      id,
      nodes: this.nodes,
      clock: this.clock,
      incarnation: this.#incarnations++,
      sendOver: (to, packet) => this.#transmit(id, to, packet),
      isRelaying: true,
      deliver: (_from, message) => {
        this.#onDelivered(message);
        return [message];
      },
      onLost: (peer) => this.lost.push({ at: id, peer }),
      responseTimeoutMs: () => this.responseTimeoutMs,
    });
  }

  #transmit(from: NodeId, to: NodeId, packet: Packet<TestMessage>): void {
    this.packets++;
    if (packet.kind === 'probe') this.probePackets++;
    for (let copy = 0; copy < this.copies; copy++) {
      this.clock.after(this.delayMs + (this.extraMs.get(`${from}>${to}`) ?? 0), () => {
        if (this.cut.has(`${from}>${to}`) || this.down.has(from) || this.down.has(to)) return;
        this.transports.get(to)?.receive(from, packet);
      });
    }
  }

  #onDelivered(message: TestMessage): void {
    this.delivered.push(message);
    if (message.kind !== 'appendRequest') return;
    const { from, to, text } = message;
    const response = { kind: 'appendResponse', from: to, to: from, text } as const;
    if (this.responseDelayMs === 0) this.send(response);
    else this.clock.after(this.responseDelayMs, () => this.send(response));
  }

  send(message: TestMessage): void {
    this.transports.get(message.from)?.send(message.to, message, [message], this.clock.now());
  }

  /** Sends a request to each other node every 10 ms, as a busy leader does. */
  async sendRequests(leader: number, ms: number): Promise<void> {
    for (let elapsed = 0; elapsed < ms; elapsed += 10) {
      const from = this.node(leader);
      for (const to of this.nodes) {
        const text = `${this.clock.now()}`;
        if (to !== from) this.send({ kind: 'appendRequest', from, to, text });
      }
      await this.clock.advance(10);
    }
  }

  /** Cuts the link between two nodes in both directions. */
  cutLink(one: number, other: number): void {
    this.cut.add(`n${one}>n${other}`).add(`n${other}>n${one}`);
  }

  node(position: number): NodeId {
    return this.nodes[position] ?? asNodeId('');
  }

  /** The number of responses from node `to` that have been delivered. */
  responsesFrom(to: number): number {
    const id = this.node(to);
    return this.delivered.filter(({ kind, from }) => kind === 'appendResponse' && from === id)
      .length;
  }

  /** Clears the delivered messages and the packet counters. */
  resetCounts(): void {
    this.delivered.length = 0;
    this.packets = 0;
    this.probePackets = 0;
  }
}
