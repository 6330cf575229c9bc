/** The connections of a node, each with the peer's greeting. */

import type { Checkpoint, GatedConnection } from '../transport/gate.ts';
import { type Greeting, type Heard, parseGreeting } from './greeting.ts';

/** This node's greeting. */
export interface Told {
  readonly version: number;
  readonly text: string;
}

interface Watched {
  readonly peer: string;
  readonly connection: GatedConnection;
  /** Undefined until the peer has answered; null if it has no greeting. */
  peerGreeting: Greeting | null | undefined;
  /** Since when messages pass, in milliseconds; null if they do not. */
  openSinceMs: number | null;
  /** What the peer was told last. */
  told: Told | null;
}

/** How a guard sees a checkpoint. */
export type OwnCheckpoint = Watched & { -readonly [K in keyof Checkpoint]: Checkpoint[K] };

/** What a gate does at a checkpoint. */
interface Handlers {
  greeting(checkpoint: OwnCheckpoint): string;
  /** @throws Error saying why the peer is refused */
  hear(checkpoint: OwnCheckpoint, greeting: Greeting | null): void;
  /** Called when a connection closes, if the peer had answered on it. */
  onClosed?(): void;
}

/** Ranks two processes with one name: first one that has its data, then the one at the node's address. */
const rankOf = ({ connection, peerGreeting }: Watched): number =>
  (peerGreeting?.loss ? 0 : 2) + (connection.isOutgoing ? 1 : 0);

export class Checkpoints implements Iterable<OwnCheckpoint> {
  readonly #all = new Set<OwnCheckpoint>();
  /** The peers that this node has called, and whether one such attempt has ended. */
  readonly #hasEnded = new Map<string, boolean>();

  [Symbol.iterator](): Iterator<OwnCheckpoint> {
    return this.#all.values();
  }

  /** Makes the checkpoint of a new connection. No messages pass yet. */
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

  /** @param isCalledOnly leave out peers that have not answered at their addresses */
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
   * Keeps one process for each name: the one that came first, unless the new one has a better right.
   * Returns why this checkpoint is refused, or null.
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
        ? `correct the address that joins the clusters ${[...clusters].sort().join(' and ')}`
        : 'stop the one that runs on a copy';
    const reason = `another process goes by the name ${peer}: ${remedy}`;
    if (rivals.some((rival) => rankOf(rival) >= rankOf(checkpoint))) return reason;
    for (const rival of rivals) {
      this.delete(rival);
      rival.connection.refuse(reason);
    }
    return null;
  }

  /** Since when messages to a peer pass, in milliseconds; null if they do not. */
  openSinceMs(peer: string): number | null {
    const outgoing = [...this.#all].find((it) => it.peer === peer && it.connection.isOutgoing);
    return outgoing?.openSinceMs ?? null;
  }
}
