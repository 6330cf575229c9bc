/** Connects a replica to its peers over a `Network`. */

import { messageOf } from '../../common/message-of.ts';
import { randomIncarnation } from '../../raft/incarnation.ts';
import { asNodeId, createRandom, type NodeId } from '../../raft/index.ts';
import {
  type Clock,
  type LinkMeasures,
  type PeerMessage,
  parsePeerMessage,
  Router,
} from '../../replica/index.ts';
import type { TypedFields } from '../../replica/relaying/packet-fields.ts';
import type { Gate } from './gate.ts';
import { Lanes } from './lanes.ts';
import { borrowing, type Links, type Network } from './network.ts';
import {
  type BinaryFormat,
  binaryPeerFormat,
  bytesOf,
  decodePacket,
  EntryEncoder,
  encodePacket,
  messageFields,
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
  readonly needsLink: (peer: string, hasOtherLink: boolean) => boolean;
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
  /** A sentence for each peer that is running but cannot be connected to, with the reason. */
  readonly rejections: () => readonly string[];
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
  let router: Router<TypedFields> | null = null;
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
        router?.receive(asNodeId(from), decodePacket(bytes));
      } catch (error) {
        onMalformed(from, messageOf(error));
      }
    }),
    lost(peer) {
      lanes.recordOpened(peer);
      lost(asNodeId(peer));
    },
    alive(peer) {
      router?.noteAlive(asNodeId(peer));
      alive(asNodeId(peer));
    },
    measured: (peer) => measured(asNodeId(peer)),
    needsLink: options.needsLink,
    added: (peer) => router?.add(asNodeId(peer)),
    removed(peer) {
      router?.remove(asNodeId(peer));
      measured(asNodeId(peer));
    },
  })) ?? { peers: [], send: () => {}, close: async () => {} };
  const entries = new EntryEncoder(format.command);
  const parsers = binaryPeerFormat(format);
  const deliver = (from: NodeId, fields: TypedFields): PeerMessage<Command, Result>[] => {
    let message: PeerMessage<Command, Result>;
    try {
      if (fields.type === outOfBandType) {
        onOutOfBand?.(from, Buffer.from(bytesOf(fields['bytes'], 'an out-of-band message')));
        return [];
      }
      message = parsePeerMessage(from, id, fields, parsers);
      if (message.kind === 'forwardRequest') checkCommand(message.command);
    } catch (error) {
      onMalformed(from, messageOf(error));
      return [];
    }
    if (guard?.admits(message) === false) return [];
    receive(message);
    return [message];
  };
  const started: Router<TypedFields> = new Router({
    id: asNodeId(id),
    nodes: [id, ...links.peers].map(asNodeId),
    clock,
    incarnation,
    isRelaying: options.relaying,
    sendOver(to, packet) {
      const bytes = encodePacket(packet);
      const lane = lanes.choose(to, packet, bytes.length);
      if (lane === null) return;
      started.noteBytes(to, bytes.length);
      links.send(to, bytes, lane);
    },
    deliver,
    onLost: lost,
    responseTimeoutMs: (peer) => measures(peer)?.responseTimeoutMs ?? 0,
  });
  router = started;
  return {
    transport: {
      send: (message) =>
        started.send(message.to, messageFields(message, format, entries), [message], clock.now()),
      reaches: (node) => started.reaches(node),
    },
    sendOutOfBand: (to, bytes) => started.carry(asNodeId(to), { type: outOfBandType, bytes }),
    measures,
    rejections: () =>
      links.peers.flatMap((peer) => {
        const reason = links.rejection?.(peer);
        return reason ? `the connection to ${peer} fails: ${reason}` : [];
      }),
    hasAddress: (node) => node === id || links.peers.includes(node),
    close: async () => {
      started.stop();
      await links.close();
    },
  };
}
