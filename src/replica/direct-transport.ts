/** A transport without relaying: each message takes the link to its receiver, or is lost. */

import type { NodeId } from '../raft/index.ts';
import type { Packet } from './relaying/packet.ts';
import type { Addressed, RelayingTransportOptions } from './relaying/relaying-transport.ts';

/** The links of a node, and the form of messages on them. `RelayingTransport` can wrap the same. */
export type Wiring<Message extends Addressed, Payload> = Pick<
  RelayingTransportOptions<Message, Payload>,
  'sendOver' | 'encode' | 'decode' | 'deliver'
>;

export class DirectTransport<Message extends Addressed, Payload> {
  readonly #wiring: Wiring<Message, Payload>;
  #isStopped = false;

  constructor(wiring: Wiring<Message, Payload>) {
    this.#wiring = wiring;
  }

  /** This transport does not watch its links, and assumes that all work. */
  reaches(_node: NodeId): boolean {
    return true;
  }

  send(message: Message): void {
    this.carry(message.to, this.#wiring.encode(message));
  }

  /** Sends something that need not be a message. It arrives at `decode`. */
  carry(to: NodeId, payload: Payload): void {
    if (!this.#isStopped) this.#wiring.sendOver(to, { kind: 'direct', payload });
  }

  /** @throws Error when the sender relays, which all nodes of a cluster must do, or none */
  receive(from: NodeId, packet: Packet<Payload>): void {
    if (this.#isStopped) return;
    if (packet.kind !== 'direct') throw new Error(`${from} uses relaying, and this node does not`);
    const message = this.#wiring.decode(from, packet.payload);
    if (message !== null) this.#wiring.deliver(message);
  }

  stop(): void {
    this.#isStopped = true;
  }
}
