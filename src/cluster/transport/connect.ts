/** Connects a replica to its peers over a `Network`. */

import { messageOf } from '../../common/message-of.ts';
import { randomIncarnation } from '../../raft/incarnation.ts';
import { asNodeId, createRandom, type NodeId } from '../../raft/index.ts';
import { DirectTransport, type DirectTransportOptions } from '../../replica/direct-transport.ts';
import {
  type Clock,
  type LinkMeasures,
  type PeerMessage,
  RelayingTransport,
} from '../../replica/index.ts';
import type { TypedFields } from '../../replica/relaying/packet-fields.ts';
import type { Gate } from './gate.ts';
import { Lanes } from './lanes.ts';
import { borrowing, type Links, type Network } from './network.ts';
import {
  type BinaryFormat,
  bytesOf,
  decodePacket,
  EntryEncoder,
  encodePacket,
  messageFields,
  parseMessageFields,
} from './packets.ts';

export interface ConnectOptions<Command, Result> {
  readonly id: string;
  readonly cluster: string;
  /** See `NetworkPlace`. */
  readonly isDurable: boolean;
  /** The network, which may be omitted for a single-node cluster. */
  readonly network?: Network;
  /** Checks the identity of peers, and withholds messages that are not for this node. */
  readonly guard?: Gate & { admits(message: PeerMessage<unknown, unknown>): boolean };
  /** Whether messages are relayed through other nodes when a direct link is broken. */
  readonly relaying: boolean;
  readonly clock: Clock;
  readonly seed: number;
  /** See `RaftOptions.incarnation`. */
  readonly incarnation?: number | undefined;
  readonly format: BinaryFormat<Command, Result>;
  readonly receive: (message: PeerMessage<Command, Result>) => void;
  /**
   * Validates a forwarded command, and throws if it is invalid. Once appended to the log, an invalid command would stop
   * every node that applies it.
   */
  readonly checkCommand: (command: Command) => void;
  readonly lost: (peer: NodeId) => void;
  /** See `NetworkPlace`. */
  readonly alive: (peer: NodeId) => void;
  readonly measured: (peer: NodeId) => void;
  readonly isLeaderless: () => boolean;
  readonly onMalformed: (from: string, reason: string) => void;
  /** Receives the out-of-band messages that another node has sent with `sendOutOfBand`. */
  readonly onOutOfBand?: (from: string, bytes: Uint8Array) => void;
}

export interface Connection<Command, Result> {
  readonly transport: {
    send(message: PeerMessage<Command, Result>): void;
    reaches(node: NodeId): boolean;
  };
  /** Sends an out-of-band message, which bypasses the peer's replica. Delivery is not guaranteed. */
  readonly sendOutOfBand: (to: string, bytes: Uint8Array) => void;
  /** The measurements of the link with a node, if the network has any. */
  readonly measures: (node: string) => LinkMeasures | null;
  /** Whether the network has an address for a node, running or not. */
  readonly hasAddress: (node: string) => boolean;
  readonly close: () => Promise<void>;
}

/** The wire type of out-of-band messages. */
const outOfBandType = 'told';

/** @throws Error when the node's name or address is in use */
export async function connect<Command, Result>(
  options: ConnectOptions<Command, Result>,
): Promise<Connection<Command, Result>> {
  const { id, cluster, isDurable, network, clock, seed, format, receive } = options;
  const { guard, checkCommand, lost, alive, measured, onMalformed, onOutOfBand } = options;
  const random = createRandom(seed);
  const { incarnation = randomIncarnation(random) } = options;
  let relaying: RelayingTransport<PeerMessage<Command, Result>, TypedFields> | null = null;
  let direct: DirectTransport<PeerMessage<Command, Result>, TypedFields> | null = null;
  const measures = (peer: string): LinkMeasures | null => links.measures?.(peer) ?? null;
  const lanes = new Lanes({ id, clock, measures });
  const links: Links = (await network?.open({
    id,
    cluster,
    isDurable,
    clock,
    random,
    ...(guard && { gate: guard }),
    receive: borrowing((from, bytes) => {
      try {
        (relaying ?? direct)?.receive(asNodeId(from), decodePacket(bytes));
      } catch (error) {
        onMalformed(from, messageOf(error));
      }
    }),
    lost(peer) {
      lanes.recordOpened(peer);
      lost(asNodeId(peer));
    },
    alive(peer) {
      relaying?.noteAlive(asNodeId(peer));
      alive(asNodeId(peer));
    },
    measured: (peer) => measured(asNodeId(peer)),
    isLeaderless: options.isLeaderless,
    added: (peer) => relaying?.add(asNodeId(peer)),
    removed(peer) {
      relaying?.remove(asNodeId(peer));
      measured(asNodeId(peer));
    },
  })) ?? { peers: [], send: () => {}, close: async () => {} };
  const entries = new EntryEncoder(format.command);
  const wiring: DirectTransportOptions<PeerMessage<Command, Result>, TypedFields> = {
    sendOver(to, packet) {
      const bytes = encodePacket(packet);
      const lane = lanes.choose(to, packet, bytes.length);
      if (lane === null) return;
      relaying?.noteBytes(to, bytes.length);
      links.send(to, bytes, lane);
    },
    encode: (message) => messageFields(message, format, entries),
    decode(from, fields) {
      try {
        if (fields.type === outOfBandType) {
          onOutOfBand?.(from, Buffer.from(bytesOf(fields['bytes'], 'an out-of-band message')));
          return null;
        }
        const message = parseMessageFields(from, id, fields, format);
        if (message.kind === 'forwardRequest') checkCommand(message.command);
        return guard?.admits(message) === false ? null : message;
      } catch (error) {
        onMalformed(from, messageOf(error));
        return null;
      }
    },
    deliver: receive,
  };
  direct = new DirectTransport(wiring);
  if (options.relaying) {
    const nodes = [id, ...links.peers].map(asNodeId);
    relaying = new RelayingTransport({
      id: asNodeId(id),
      nodes,
      clock,
      incarnation,
      onLost: lost,
      responseTimeoutMs: (peer) => measures(peer)?.responseTimeoutMs ?? 0,
      ...wiring,
    });
  }
  const transport = relaying ?? direct;
  return {
    transport,
    sendOutOfBand: (to, bytes) => transport.carry(asNodeId(to), { type: outOfBandType, bytes }),
    measures,
    hasAddress: (node) => node === id || links.peers.includes(node),
    close: async () => {
      transport.stop();
      await links.close();
    },
  };
}
