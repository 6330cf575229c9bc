/**
 * The transport between Maelstrom nodes. Each peer has an outbox (outbox.ts), whose messages leave as one envelope
 * (envelope.ts) at the end of a turn. If the direct link is broken, the router wraps the envelope for a relay.
 *
 * None of this is part of Raft: to the Raft core, it looks like a network with delays.
 */

import { messageOf } from '../../common/message-of.ts';
import type { NodeId } from '../../raft/index.ts';
import type { Cancel, Clock } from '../../replica/clock.ts';
import type { PeerFormat } from '../../replica/parse-peer-message.ts';
import { packetFields, parsePacket } from '../../replica/relaying/packet-fields.ts';
import { Router } from '../../replica/relaying/router.ts';
import type { PeerMessage, Transport } from '../../replica/transport.ts';
import { malformed } from '../errors.ts';
import type { Body } from '../message.ts';
import { seal, unseal } from './envelope.ts';
import { Outbox } from './outbox.ts';

export interface PeersOptions<Command, Result> {
  readonly id: NodeId;
  /** All nodes of the cluster, including this one. */
  readonly nodes: readonly NodeId[];
  readonly clock: Clock;
  readonly incarnation: number;
  readonly isRelaying: boolean;
  readonly format: PeerFormat<Command, Result>;
  /** Writes one line to a peer. */
  readonly sendLine: (to: NodeId, body: Body) => void;
  readonly onMessage: (message: PeerMessage<Command, Result>) => void;
  /** See `RouterOptions`. */
  readonly onLost: (peer: NodeId) => void;
  readonly electionTimeoutMs: () => number;
}

export class Peers<Command, Result> implements Transport<Command, Result> {
  readonly #options: PeersOptions<Command, Result>;
  readonly #outboxes: readonly Outbox[];
  readonly #router: Router<Body>;
  /** When the timer fires. It is not cancelled if the messages leave earlier, as most do. */
  #wakeMs = Number.POSITIVE_INFINITY;
  #cancelTimer: Cancel = () => {};

  constructor(options: PeersOptions<Command, Result>) {
    const { id, nodes, electionTimeoutMs, sendLine } = options;
    this.#options = options;
    this.#outboxes = nodes
      .filter((node) => node !== id)
      .map((peer) => new Outbox(peer, nodes.length, electionTimeoutMs));
    this.#router = new Router({
      ...options,
      sendOver: (to, packet) => sendLine(to, packetFields(packet) as Body),
      deliver: (from, envelope) => this.#deliver(from, envelope),
    });
  }

  /** Drops a message for an unknown node, because sending one makes Maelstrom stop reading this node's output. */
  send(message: PeerMessage<Command, Result>): void {
    this.#outboxOf(message.to)?.add(message);
  }

  #outboxOf(peer: NodeId): Outbox | undefined {
    return this.#outboxes.find((outbox) => outbox.peer === peer);
  }

  /** Sends the messages of each outbox that is due. */
  flush(nowMs: number = this.#options.clock.now()): void {
    for (const outbox of this.#outboxes) {
      const { dueMs } = outbox;
      if (dueMs <= nowMs) this.#sendTo(outbox.peer, outbox.take(nowMs), nowMs);
      else if (dueMs < this.#wakeMs) this.#wakeAt(dueMs, nowMs);
    }
  }

  #sendTo(peer: NodeId, messages: readonly PeerMessage<unknown, unknown>[], nowMs: number): void {
    seal(messages, (envelope, contents) => {
      this.#router.send(peer, envelope, contents, nowMs);
      this.#router.noteBytes(peer, commandBytesIn(contents));
    });
  }

  #wakeAt(dueMs: number, nowMs: number): void {
    const { clock } = this.#options;
    this.#cancelTimer();
    this.#wakeMs = dueMs;
    this.#cancelTimer = clock.after(dueMs - nowMs, () => {
      this.#wakeMs = Number.POSITIVE_INFINITY;
      // A timer may fire slightly early.
      this.flush(Math.max(dueMs, clock.now()));
    });
  }

  /**
   * Handles a line from a peer.
   *
   * @throws RpcError if it is malformed. None of its messages is delivered then
   */
  receive(from: NodeId, body: Body): void {
    if (this.#outboxOf(from) === undefined) throw malformed('the sender is not a peer');
    try {
      this.#router.receive(from, parsePacket(body));
    } catch (error) {
      throw malformed(messageOf(error));
    }
  }

  #deliver(from: NodeId, envelope: Body): readonly PeerMessage<Command, Result>[] {
    const { id, format, onMessage } = this.#options;
    const outbox = this.#outboxOf(from);
    const messages = unseal(from, id, envelope, format);
    for (const message of messages) {
      outbox?.recordReceived(message);
      onMessage(message);
    }
    return messages;
  }

  reaches(peer: NodeId): boolean {
    return this.#router.reaches(peer);
  }

  stop(): void {
    this.#router.stop();
    this.#cancelTimer();
    this.#wakeMs = Number.NEGATIVE_INFINITY;
  }
}

function commandBytesIn(messages: readonly PeerMessage<unknown, unknown>[]): number {
  let bytes = 0;
  for (const message of messages) {
    if (message.kind === 'forwardRequest') bytes += message.bytes ?? 0;
    if (message.kind === 'appendRequest') for (const entry of message.entries) bytes += entry.bytes;
  }
  return bytes;
}
