/** The transport between replicas on Maelstrom nodes. */

import { asNodeId, type NodeId } from '../../raft/index.ts';
import { DirectTransport, type Wiring } from '../../replica/direct-transport.ts';
import {
  type Addressed,
  type Clock,
  type PeerMessage,
  type PeerMessageKind,
  parsePeerMessage,
  peerMessageKinds,
  RelayingTransport,
  type Transport,
  type WireFormat,
} from '../../replica/index.ts';
import { jsonFieldsOf } from '../../replica/message-fields.ts';
import { packetFields } from '../../replica/relaying/packet-fields.ts';
import { malformed } from '../errors.ts';
import type { Body } from '../message.ts';
import type { MaelstromNode } from '../node.ts';
import { Pacing } from './pacing.ts';
import { PeerLinks } from './peer-links.ts';
import { packetTypes, parsePackets, partsOf } from './peer-packets.ts';

export interface PeerTransportOptions<Command, Result> {
  readonly node: MaelstromNode;
  readonly clock: Clock;
  /** Identifies this run of the node: see raft/life.ts. */
  readonly life: number;
  /** Whether messages are sent around broken links. */
  readonly relaying: boolean;
  readonly format: WireFormat<Command, Result>;
  readonly deliver: (message: PeerMessage<Command, Result>) => void;
  readonly onLost: (peer: NodeId) => void;
  /** A malformed message was dropped. */
  readonly onMalformed: (from: string, fault: string) => void;
  /** See `PacingOptions`. */
  readonly cpuLoad: () => number;
  /** See `PacingOptions`. */
  readonly roundTripMs: () => number;
}

export type PeerTransport<Command, Result> = Required<
  Omit<Transport<Command, Result>, 'measures'>
> &
  Pick<RelayingTransport<PeerMessage<Command, Result>, Body>, 'receive'>;

/** Creates the transport. The node must be initialized. */
export function createPeerTransport<Command, Result>(
  options: PeerTransportOptions<Command, Result>,
): PeerTransport<Command, Result> {
  const { node, clock, life, format, deliver, onLost, onMalformed, cpuLoad } = options;
  const links = new PeerLinks({ clock, send: (to, body) => node.send(to, body) });
  const wiring: Wiring<PeerMessage<Command, Result>, Body> = {
    sendOver(to, packet) {
      // Maelstrom stops reading from a node that writes to an unknown name.
      if (node.nodeIds.includes(to)) links.send(to, packetFields(packet) as Body);
    },
    encode: (message) => jsonFieldsOf(message) as Body,
    decode(from, body) {
      try {
        return parsePeerMessage(asKind(body.type), from, node.id, body, format);
      } catch (error) {
        onMalformed(from, (error as Error).message);
        return null;
      }
    },
    deliver,
  };
  const id = asNodeId(node.id);
  const nodes = node.nodeIds.map(asNodeId);
  const transport = options.relaying
    ? new RelayingTransport({ id, nodes, clock, life, onLost, ...wiring })
    : new DirectTransport(wiring);
  const pacing = new Pacing<Command, Result>({
    clock,
    peers: nodes.filter((other) => other !== id),
    reaches: (peer) => transport.reaches(peer),
    send: (message) => transport.send(message),
    cpuLoad,
    roundTripMs: options.roundTripMs,
  });
  return {
    send: (message) => pacing.send(message),
    receive: (from, packet) => transport.receive(from, packet),
    reaches: (peer) => transport.reaches(peer),
    stop: () => transport.stop(),
  };
}

/** Passes messages from peers to the transport, once it exists. */
export function receivePeers(
  node: MaelstromNode,
  transport: () => Pick<RelayingTransport<Addressed, Body>, 'receive'> | null,
  onMalformed: (from: string, fault: string) => void,
): void {
  for (const type of [...peerMessageKinds, ...packetTypes]) {
    node.handle(type, (body, { src }) => {
      try {
        if (src === node.id || !node.nodeIds.includes(src)) {
          throw malformed('the sender is no peer');
        }
        for (const packet of parsePackets(body)) transport()?.receive(asNodeId(src), packet);
      } catch (error) {
        onMalformed(src, (error as Error).message);
        // Peers never set `msg_id`. If another sender does, it gets the error.
        throw error;
      }
      return undefined;
    });
  }
}

function asKind(type: string): PeerMessageKind {
  const kind = peerMessageKinds.find((known) => known === type);
  if (kind === undefined) throw malformed(`no message between nodes: ${type}`);
  return kind;
}

/**
 * Whether a network that duplicates messages may duplicate this one. It must not contain a
 * `forwardRequest`, which Transport never delivers twice.
 */
export function mayArriveTwice(body: Body): boolean {
  switch (body.type) {
    case 'forwardRequest':
      return false;
    case 'relay':
      return mayArriveTwice(body['message'] as unknown as Body);
    case 'bundle':
      return partsOf(body).every((part) => mayArriveTwice(part as unknown as Body));
    default:
      return true;
  }
}
