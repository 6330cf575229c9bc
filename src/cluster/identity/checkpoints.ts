/** Tracks the identity check (`Checkpoint`) of each peer connection, including the peer's latest handshake. */

import { ConnectionError } from '../../common/connection-error.ts';
import type { Checkpoint, GatedConnection } from '../transport/gate.ts';
import { type Handshake, type PeerHandshakes, parseHandshake } from './handshake.ts';

/** A serialized handshake of this node. */
export interface SentHandshake {
  readonly version: number;
  readonly text: string;
}

interface ConnectionState {
  readonly peer: string;
  readonly connection: GatedConnection;
  /** Undefined until the peer has replied; null if the peer sends no identity handshake. */
  peerHandshake: Handshake | null | undefined;
  /** When the connection was opened for Raft messages, in milliseconds; null while they are blocked. */
  openSinceMs: number | null;
  /** The handshake that was last sent to the peer. */
  lastSent: SentHandshake | null;
}

/** The identity check of one peer connection, with the mutable state that the identity guard keeps for it. */
export type GuardCheckpoint = ConnectionState & {
  -readonly [K in keyof Checkpoint]: Checkpoint[K];
};

/** The callbacks through which a gate produces and validates handshakes. */
interface Handlers {
  createHandshake(checkpoint: GuardCheckpoint): string;
  /** @throws Error saying why the peer is refused */
  onHandshake(checkpoint: GuardCheckpoint, handshake: Handshake | null): void;
  /** Called when a connection closes, if the peer had answered on it. */
  onClosed?(): void;
}

/**
 * Returns a priority for choosing between two processes that use the same node name. A process that has lost no data
 * wins. Among equals, the process at the configured address wins.
 */
const rankOf = ({ connection, peerHandshake }: ConnectionState): number =>
  (peerHandshake?.loss ? 0 : 2) + (connection.isOutgoing ? 1 : 0);

export class Checkpoints implements Iterable<GuardCheckpoint> {
  readonly #all = new Set<GuardCheckpoint>();
  /** For each peer that this node has dialed, whether at least one connection attempt has ended. */
  readonly #hasDialEnded = new Map<string, boolean>();

  [Symbol.iterator](): Iterator<GuardCheckpoint> {
    return this.#all.values();
  }

  /** Starts the identity check of a new connection. Raft messages are initially blocked. */
  add(peer: string, connection: GatedConnection, handlers: Handlers): GuardCheckpoint {
    const checkpoint: GuardCheckpoint = {
      peer,
      connection,
      peerHandshake: undefined,
      openSinceMs: null,
      lastSent: null,
      isOpen: false,
      greeting: () => handlers.createHandshake(checkpoint),
      hear: (text) => {
        const handshake = text === null ? null : parseHandshake(text, connection.isOutgoing);
        handlers.onHandshake(checkpoint, handshake);
      },
      close: () => {
        if (this.delete(checkpoint)) handlers.onClosed?.();
      },
    };
    this.#all.add(checkpoint);
    if (connection.isOutgoing && !this.#hasDialEnded.has(peer)) this.#hasDialEnded.set(peer, false);
    return checkpoint;
  }

  /** Stops tracking a connection. Returns whether the peer had responded to the handshake on it. */
  delete(checkpoint: GuardCheckpoint): boolean {
    checkpoint.isOpen = false;
    if (checkpoint.connection.isOutgoing) this.#hasDialEnded.set(checkpoint.peer, true);
    return this.#all.delete(checkpoint) && checkpoint.peerHandshake !== undefined;
  }

  has(checkpoint: GuardCheckpoint): boolean {
    return this.#all.has(checkpoint);
  }

  /**
   * Returns the latest handshake of each peer.
   *
   * @param isDialedOnly whether to ignore inbound connections
   */
  handshakes(isDialedOnly = false): PeerHandshakes {
    const handshakes = new Map<string, Handshake | null>();
    for (const { peer, peerHandshake, connection } of this.#all) {
      if (peerHandshake === undefined || (isDialedOnly && !connection.isOutgoing)) continue;
      const known = handshakes.get(peer)?.version ?? -1;
      if ((peerHandshake?.version ?? -1) >= known) handshakes.set(peer, peerHandshake);
    }
    return handshakes;
  }

  /** Whether each peer has answered, or could not be reached. */
  get hasTriedAll(): boolean {
    const handshakes = this.handshakes();
    return [...this.#hasDialEnded].every(([peer, hasEnded]) => hasEnded || handshakes.has(peer));
  }

  /**
   * Ensures that only one process is connected under each node name. The process that connected first wins, unless the
   * new process has a higher `rankOf`. Returns the rejection of the new connection, or null.
   */
  resolveDuplicates(checkpoint: GuardCheckpoint): Error | null {
    const { peer, peerHandshake } = checkpoint;
    const duplicates = [...this.#all].filter(
      (other) =>
        other.peer === peer &&
        other.peerHandshake &&
        other.peerHandshake.run !== peerHandshake?.run,
    );
    const clusters = new Set(
      [checkpoint, ...duplicates].flatMap((it) => it.peerHandshake?.cluster?.id ?? []),
    );
    const remedy =
      clusters.size > 1
        ? `correct the address that connects the clusters ${[...clusters].sort().join(' and ')}`
        : 'stop the process that runs on a copy of the data directory';
    const rejection = new ConnectionError(
      'duplicateNode',
      `another process goes by the name ${peer}: ${remedy}`,
    );
    if (duplicates.some((duplicate) => rankOf(duplicate) >= rankOf(checkpoint))) return rejection;
    for (const duplicate of duplicates) {
      this.delete(duplicate);
      duplicate.connection.refuse(rejection);
    }
    return null;
  }

  /** When the outbound connection to a peer was opened for Raft messages, in milliseconds; null if it is not open. */
  openSinceMs(peer: string): number | null {
    const outgoing = [...this.#all].find((it) => it.peer === peer && it.connection.isOutgoing);
    return outgoing?.openSinceMs ?? null;
  }
}
