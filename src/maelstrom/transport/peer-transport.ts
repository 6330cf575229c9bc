/**
 * The transport between Maelstrom nodes. An outgoing message passes through three layers, and each wraps the next:
 *
 *     BatchingTransport    holds messages while a response is outstanding       batching.ts
 *       RelayingTransport  routes around broken links                           replica/relaying
 *         Bundler          bundles each peer's packets into one line            bundling.ts
 *
 * An incoming message is unpacked, and passes through the layers in reverse. These layers are not part of Raft: to the
 * Raft core, they look like a network with delays.
 */

import type { SessionCommand, SessionResult } from '../../machine/session-command.ts';
import { parseSessionCommand, parseSessionResult } from '../../machine/session-wire.ts';
import { randomIncarnation } from '../../raft/incarnation.ts';
import { asNodeId, createRandom } from '../../raft/index.ts';
import { DirectTransport, type DirectTransportOptions } from '../../replica/direct-transport.ts';
import {
  type Addressed,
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
import { Bundler } from './bundling.ts';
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

  constructor(node: MaelstromNode, format: WireFormat<Command, Result>, options: PeerOptions) {
    this.#node = node;
    this.#format = sessionWireFormat(format);
    this.#options = options;
    for (const type of [...peerMessageKinds, ...packetTypes]) {
      node.handle(type, (body, { src }) => this.#receive(src, body));
    }
  }

  /**
   * Builds the transport from its batching, relaying and bundling layers. Call it after `init` has arrived.
   *
   * @param replica returns the replica that receives incoming messages, or undefined until it has started
   */
  connect<Query>(
    seed: number,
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
          incarnation: randomIncarnation(createRandom(seed)),
          onLost: (peer) => replica()?.notePeerLost(peer),
        })
      : new DirectTransport(links);
    this.#routing = routing;
    const batching = new BatchingTransport<SessionCommand<Command>, SessionResult<Result>>(
      routing,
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
    const { clock = realClock } = this.#options;
    const bundler = new Bundler({ clock, send: (to, body) => node.send(to, body) });
    return {
      sendOver(to, packet) {
        // Drop packets for unknown node IDs, because sending one makes Maelstrom stop reading this node's output.
        if (node.nodeIds.includes(to)) bundler.send(to, packetFields(packet) as Body);
      },
      encode: (message) => jsonFieldsOf(message) as Body,
      decode: (from, body) => this.#decode(from, body),
      deliver,
    };
  }

  #receive(src: string, body: Body): undefined {
    const { id, nodeIds } = this.#node;
    try {
      if (src === id || !nodeIds.includes(src)) throw malformed('the sender is not a peer');
      for (const packet of parsePackets(body)) this.#routing?.receive(asNodeId(src), packet);
    } catch (error) {
      this.#options.observer?.onMalformedPeerMessage?.(src, (error as Error).message);
      // Rethrow, so that the sender gets an error reply if its message has a `msg_id`. Peer messages never have one.
      throw error;
    }
  }

  #decode(from: string, body: Body): ReplicaMessage<Command, Result> | null {
    try {
      const kind = peerMessageKinds.find((known) => known === body.type);
      if (kind === undefined) throw malformed(`unknown peer message type: ${body.type}`);
      return parsePeerMessage(kind, from, this.#node.id, body, this.#format);
    } catch (error) {
      this.#options.observer?.onMalformedPeerMessage?.(from, (error as Error).message);
      return null;
    }
  }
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
