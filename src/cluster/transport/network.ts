/**
 * The network interface, which carries messages as bytes between nodes. There are two implementations: in-process
 * (local-network.ts) and TCP (tcp-network.ts). A custom implementation must fulfil the contract of `Links`.
 */

import type { Random } from '../../raft/index.ts';
import type { Clock, LinkMeasures } from '../../replica/index.ts';
import type { Gate } from './gate.ts';

/** Carries messages between nodes. A process has its own `Network`, which several nodes in that process may share. */
export interface Network {
  /** The maximum message size, in bytes. */
  readonly maxMessageBytes: number;
  /**
   * Adds a node to the network.
   *
   * @throws Error when its name or its address is in use
   */
  open(place: NetworkPlace): Promise<Links>;
}

/** A node's endpoint in a network: its identity and its callbacks. */
export interface NetworkPlace {
  readonly id: string;
  /** The name of the cluster. Nodes of different clusters do not receive each other's messages. */
  readonly cluster: string;
  /** Whether the node keeps its data across restarts. If false, it must not restart under the same name. */
  readonly isDurable: boolean;
  readonly clock: Clock;
  /** The random number generator for jittered delays. It must be seeded differently on each node. */
  readonly random: Random;
  /** Checks the identity of peers, if the node has a data directory. A network may ignore it. */
  readonly gate?: Gate;
  /** Called when a message arrives. The network has authenticated `from` to the extent that it supports. */
  receive(from: string, message: Uint8Array): void;
  /** Called when recent messages to this peer may have been lost, and the link is usable again. */
  lost(peer: string): void;
  /** Called while a large transfer to or from this peer makes slow progress. The peer is alive, but responds late. */
  alive?(peer: string): void;
  /** `Links.measures` may have new measurements for this peer. */
  measured?(peer: string): void;
  /**
   * Whether a network should open a link that it keeps closed because it works only partly.
   *
   * @param hasOtherLink whether this node can send to any peer
   */
  needsLink?(peer: string, hasOtherLink: boolean): boolean;
  /** The network has a new node, to which messages may be sent from now on. */
  added(peer: string): void;
  /** Called when a node is permanently removed from the network. */
  removed?(peer: string): void;
}

/**
 * Messages in the `main` lane are short and urgent, and should not wait behind those in the `bulk` lane. Within
 * a lane, messages should keep their order.
 */
export type Lane = 'main' | 'bulk';

/** A node's connections to the others. */
export interface Links {
  /** The other nodes to which messages may be sent now. */
  readonly peers: readonly string[];
  /**
   * Sends a message. The message may be delayed, reordered or lost, and need not be queued for a node that is down,
   * because everything important is sent again. But **no message may arrive twice**, altered or truncated. The caller
   * must not change the bytes afterwards.
   *
   * @param lane default: `main`. A network may ignore it
   */
  send(to: string, message: Uint8Array, lane?: Lane): void;
  /** The measurements of the link with a peer; null if there are none yet. */
  measures?(peer: string): LinkMeasures | null;
  /** Why the last attempt to connect to a peer failed although its port answered, such as a TLS error; otherwise null. */
  rejection?(peer: string): string | null;
  /** Closes all connections. Resolves when the network no longer keeps the process alive. */
  close(): Promise<void>;
}

const borrowers = new WeakSet<NetworkPlace['receive']>();

/**
 * Marks a `receive` callback that does not retain message buffers, so that the network need not copy them. A wrapper
 * around the callback does not inherit the mark, because the wrapper might retain the buffers.
 */
export function borrowing(receive: NetworkPlace['receive']): NetworkPlace['receive'] {
  borrowers.add(receive);
  return receive;
}

export const isBorrowing = ({ receive }: NetworkPlace): boolean => borrowers.has(receive);
