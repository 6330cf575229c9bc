/** A transport without relaying: each message is sent only over the direct link to its receiver. */

import type { NodeId } from '../raft/index.ts';
import type { Packet } from './relaying/packet.ts';
import type { Addressed, RelayingTransportOptions } from './relaying/relaying-transport.ts';

/** A node's links and message codec. `RelayingTransport` accepts the same options. */
export type DirectTransportOptions<Message extends Addressed, Payload> = Pick<
  RelayingTransportOptions<Message, Payload>,
  'sendOver' | 'encode' | 'decode' | 'deliver'
>;

export class DirectTransport<Message extends Addressed, Payload> {
  readonly #options: DirectTransportOptions<Message, Payload>;
  #isStopped = false;

  constructor(options: DirectTransportOptions<Message, Payload>) {
    this.#options = options;
  }

  /** Always reports the node as reachable, because this transport does not monitor its links. */
  reaches(_node: NodeId): boolean {
    return true;
  }

  send(message: Message): void {
    this.carry(message.to, this.#options.encode(message));
  }

  /** Sends a raw payload, which need not be a Raft message. The receiver passes it to `decode`. */
  carry(to: NodeId, payload: Payload): void {
    if (!this.#isStopped) this.#options.sendOver(to, { kind: 'direct', payload });
  }

  /** @throws Error when the sender uses relaying; it must be enabled on all nodes of a cluster or on none */
  receive(from: NodeId, packet: Packet<Payload>): void {
    if (this.#isStopped) return;
    if (packet.kind !== 'direct')
      throw new Error(`relaying is enabled on ${from}, but not on this node`);
    const message = this.#options.decode(from, packet.payload);
    if (message !== null) this.#options.deliver(message);
  }

  stop(): void {
    this.#isStopped = true;
  }
}
