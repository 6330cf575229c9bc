/**
 * The transport between Maelstrom nodes. An outgoing message waits in one queue, until its peer has answered the previous
 * batch (batching.ts). The batch then leaves as one line (bundling.ts). If the direct link is broken, each of its messages
 * first gets the route of a relay (replica/relaying).
 *
 * None of this is part of Raft: to the Raft core, it looks like a network with delays.
 */

import type { SessionCommand, SessionResult } from '../../machine/session-command.ts';
import { parseSessionCommand, parseSessionResult } from '../../machine/session-wire.ts';
import { asNodeId } from '../../raft/index.ts';
import { DirectTransport, type DirectTransportOptions } from '../../replica/direct-transport.ts';
import {
  type Addressed,
  type PeerMessageKind,
  parsePeerMessage,
  peerMessageKinds,
  RelayingTransport,
  type Replica,
  realClock,
  type Transport,
  type WireFormat,
} from '../../replica/index.ts';
import { jsonFieldsOf } from '../../replica/message-fields.ts';
import { packetFields } from '../../replica/relaying/packet-fields.ts';
import type { ReplicaMessage } from '../../replica/replica-options.ts';
import { malformed } from '../errors.ts';
import type { Body } from '../message.ts';
import type { MaelstromNode } from '../node.ts';
import type { ServeOptions } from '../serve-options.ts';
import { BatchingTransport } from './batching.ts';
import { type Outgoing, sendBundled } from './bundling.ts';
import { packetTypes, parsePackets } from './peer-packets.ts';

type PeerOptions = Pick<
  ServeOptions<never, never, never, unknown>,
  'clock' | 'observer' | 'relaying'
>;

/** A node's connection with the other nodes. */
export class PeerTransport<Command, Result> {
  readonly #node: MaelstromNode;
  readonly #format: WireFormat<SessionCommand<Command>, SessionResult<Result>>;
  readonly #options: PeerOptions;
  #routing: Pick<RelayingTransport<Addressed, Body>, 'receive'> | null = null;
  /** The packets that result from the batch that is being sent, or from the line that is being handled. */
  #outgoing: Outgoing[] | null = null;

  constructor(node: MaelstromNode, format: WireFormat<Command, Result>, options: PeerOptions) {
    this.#node = node;
    this.#format = sessionWireFormat(format);
    this.#options = options;
    for (const type of [...peerMessageKinds, ...packetTypes]) {
      node.handle(type, (body, { src }) => this.#receive(src, body));
    }
  }

  /**
   * Creates the transport. Call it after `init` has arrived.
   *
   * @param replica returns the replica that receives incoming messages, or undefined until it has started
   */
  connect<Query>(
    incarnation: number,
    replica: () => Replica<Command, Query, Result> | undefined,
  ): Transport<SessionCommand<Command>, SessionResult<Result>> {
    const { clock = realClock, relaying = true } = this.#options;
    const id = asNodeId(this.#node.id);
    const nodes = this.#node.nodeIds.map(asNodeId);
    const links = this.#openLinks((message) => {
      batching.recordReceived(message);
      replica()?.receive(message);
    });
    const routing = relaying
      ? new RelayingTransport({
          ...links,
          id,
          nodes,
          clock,
          incarnation,
          onLost: (peer) => replica()?.notePeerLost(peer),
        })
      : new DirectTransport(links);
    this.#routing = routing;
    const batching = new BatchingTransport<SessionCommand<Command>, SessionResult<Result>>(
      {
        sendBatch: (messages) =>
          this.#bundling(() => {
            for (const message of messages) {
              routing.send(message);
              if (routing instanceof RelayingTransport)
                routing.noteBytes(message.to, commandBytesIn(message));
            }
          }),
        reaches: (peer) => routing.reaches(peer),
        stop: () => routing.stop(),
      },
      {
        clock,
        clusterSize: nodes.length,
        electionTimeoutMs: () => replica()?.responseTimeoutMs() ?? 0,
      },
    );
    return batching;
  }

  #openLinks(
    deliver: (message: ReplicaMessage<Command, Result>) => void,
  ): DirectTransportOptions<ReplicaMessage<Command, Result>, Body> {
    const node = this.#node;
    return {
      sendOver: (to, packet) => {
        // Drop packets for unknown node IDs, because sending one makes Maelstrom stop reading this node's output.
        if (!node.nodeIds.includes(to)) return;
        const body = packetFields(packet) as Body;
        if (this.#outgoing === null) node.send(to, body);
        else this.#outgoing.push({ to, body });
      },
      encode: (message) => jsonFieldsOf(message) as Body,
      decode: (from, body) => this.#decode(from, body),
      deliver,
    };
  }

  /** Runs `action`, and then sends its packets in as few lines as possible. */
  #bundling(action: () => void): void {
    const outgoing: Outgoing[] = [];
    this.#outgoing = outgoing;
    try {
      action();
    } finally {
      this.#outgoing = null;
      sendBundled(outgoing, (to, body) => this.#node.send(to, body));
    }
  }

  #receive(src: string, body: Body): undefined {
    const { id, nodeIds } = this.#node;
    try {
      if (src === id || !nodeIds.includes(src)) throw malformed('the sender is not a peer');
      // Packets for other nodes are passed on, and stay in one line.
      this.#bundling(() => {
        for (const packet of parsePackets(body)) this.#routing?.receive(asNodeId(src), packet);
      });
    } catch (error) {
      this.#options.observer?.onMalformedPeerMessage?.(src, (error as Error).message);
      // Rethrow, so that the sender gets an error reply if its message has a `msg_id`. Peer messages never have one.
      throw error;
    }
  }

  #decode(from: string, body: Body): ReplicaMessage<Command, Result> | null {
    try {
      const kind = body.type as PeerMessageKind;
      if (!peerMessageKinds.includes(kind))
        throw malformed(`unknown peer message type: ${body.type}`);
      return parsePeerMessage(kind, from, this.#node.id, body, this.#format);
    } catch (error) {
      this.#options.observer?.onMalformedPeerMessage?.(from, (error as Error).message);
      return null;
    }
  }
}

function commandBytesIn(message: ReplicaMessage<unknown, unknown>): number {
  if (message.kind === 'forwardRequest') return message.bytes ?? 0;
  if (message.kind !== 'appendRequest') return 0;
  return message.entries.reduce((sum, { bytes }) => sum + bytes, 0);
}

/** Extends a state machine's wire format with the session envelope that peer messages use. */
export function sessionWireFormat<Command, Result>(
  machine: WireFormat<Command, Result>,
): WireFormat<SessionCommand<Command>, SessionResult<Result>> {
  return {
    parseCommand: (value) => parseSessionCommand(value, (inner) => machine.parseCommand(inner)),
    parseResult: (value) => parseSessionResult(value, (inner) => machine.parseResult(inner)),
  };
}
