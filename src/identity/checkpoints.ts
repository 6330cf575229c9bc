/** Tracks the identity check (`Checkpoint`) of each peer connection, including the peer's latest handshake. */

import type { Checkpoint, GatedConnection } from '../transport/gate.ts';
import { type Greeting, type Heard, parseGreeting } from './greeting.ts';

/** A serialized handshake of this node. */
export interface Told {
  readonly version: number;
  readonly text: string;
}

interface Watched {
  readonly peer: string;
  readonly connection: GatedConnection;
  /** Undefined until the peer has replied; null if the peer sends no identity handshake. */
  peerGreeting: Greeting | null | undefined;
  /** When the connection was opened for Raft messages, in milliseconds; null while they are blocked. */
  openSinceMs: number | null;
  /** The handshake that was last sent to the peer. */
  told: Told | null;
}

/** The guard's mutable view of a checkpoint. */
export type OwnCheckpoint = Watched & { -readonly [K in keyof Checkpoint]: Checkpoint[K] };

/** The callbacks through which a gate produces and validates handshakes. */
interface Handlers {
  greeting(checkpoint: OwnCheckpoint): string;
  /** @throws Error saying why the peer is refused */
  hear(checkpoint: OwnCheckpoint, greeting: Greeting | null): void;
  /** Called when a connection closes, if the peer had answered on it. */
  onClosed?(): void;
}

/** Ranks processes with the same name. Having lost no data matters most, then being at the configured address. */
const rankOf = ({ connection, peerGreeting }: Watched): number =>
  (peerGreeting?.loss ? 0 : 2) + (connection.isOutgoing ? 1 : 0);

export class Checkpoints implements Iterable<OwnCheckpoint> {
  readonly #all = new Set<OwnCheckpoint>();
  /** For each peer that this node has dialed, whether at least one connection attempt has ended. */
  readonly #hasEnded = new Map<string, boolean>();

  [Symbol.iterator](): Iterator<OwnCheckpoint> {
    return this.#all.values();
  }

  /** Creates the checkpoint of a new connection. Raft messages are initially blocked. */
  add(peer: string, connection: GatedConnection, handlers: Handlers): OwnCheckpoint {
    const checkpoint: OwnCheckpoint = {
      peer,
      connection,
      peerGreeting: undefined,
      openSinceMs: null,
      told: null,
      isOpen: false,
      greeting: () => handlers.greeting(checkpoint),
      hear: (text) => handlers.hear(checkpoint, text === null ? null : parseGreeting(text)),
      close: () => {
        if (this.delete(checkpoint)) handlers.onClosed?.();
      },
    };
    this.#all.add(checkpoint);
    if (connection.isOutgoing && !this.#hasEnded.has(peer)) this.#hasEnded.set(peer, false);
    return checkpoint;
  }

  /** Returns whether the peer had answered. */
  delete(checkpoint: OwnCheckpoint): boolean {
    checkpoint.isOpen = false;
    if (checkpoint.connection.isOutgoing) this.#hasEnded.set(checkpoint.peer, true);
    return this.#all.delete(checkpoint) && checkpoint.peerGreeting !== undefined;
  }

  has(checkpoint: OwnCheckpoint): boolean {
    return this.#all.has(checkpoint);
  }

  /**
   * Returns the latest handshake of each peer.
   *
   * @param isDialedOnly whether to ignore inbound connections
   */
  heard(isCalledOnly = false): Heard {
    const heard = new Map<string, Greeting | null>();
    for (const { peer, peerGreeting, connection } of this.#all) {
      if (peerGreeting === undefined || (isCalledOnly && !connection.isOutgoing)) continue;
      const known = heard.get(peer)?.version ?? -1;
      if ((peerGreeting?.version ?? -1) >= known) heard.set(peer, peerGreeting);
    }
    return heard;
  }

  /** Whether each peer has answered, or could not be reached. */
  get hasTriedAll(): boolean {
    const heard = this.heard();
    return [...this.#hasEnded].every(([peer, hasEnded]) => hasEnded || heard.has(peer));
  }

  /**
   * Keeps the connections of only one process per name: the earlier process, unless the new one ranks higher. Returns
   * the reason for rejecting this checkpoint, or null.
   */
  settleRivals(checkpoint: OwnCheckpoint): string | null {
    const { peer, peerGreeting } = checkpoint;
    const rivals = [...this.#all].filter(
      (other) =>
        other.peer === peer && other.peerGreeting && other.peerGreeting.run !== peerGreeting?.run,
    );
    const clusters = new Set(
      [checkpoint, ...rivals].flatMap((it) => it.peerGreeting?.cluster?.id ?? []),
    );
    const remedy =
      clusters.size > 1
        ? `correct the address that connects the clusters ${[...clusters].sort().join(' and ')}`
        : 'stop the one that runs on a copy of the data directory';
    // Released versions match the start of this message, so it must not change.
    const reason = `another process goes by the name ${peer}: ${remedy}`;
    if (rivals.some((rival) => rankOf(rival) >= rankOf(checkpoint))) return reason;
    for (const rival of rivals) {
      this.delete(rival);
      rival.connection.refuse(reason);
    }
    return null;
  }

  /** When the outbound connection to a peer was opened for Raft messages, in milliseconds; null if it is not open. */
  openSinceMs(peer: string): number | null {
    const outgoing = [...this.#all].find((it) => it.peer === peer && it.connection.isOutgoing);
    return outgoing?.openSinceMs ?? null;
  }
}
