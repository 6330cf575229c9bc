/**
 * Lets a node decide for each connection whether messages pass. Both sides exchange greetings when they
 * connect, and again after changes. A network carries them as text, in order with the messages.
 */

export interface Gate {
  /** The network listens now, and will use this gate. Without this call, the node is not protected. */
  begin(): void;
  /** A connection begins: this node calls a peer, or has a hello from it. */
  watch(peer: string, connection: GatedConnection): Checkpoint;
}

/** What a gate can do with a connection. */
export interface GatedConnection {
  /** Whether this node has called the peer's address. */
  readonly isOutgoing: boolean;
  /** Sends a greeting. Called only after the peer has sent one. */
  tell(greeting: string): void;
  /** Ends the connection. */
  refuse(reason: string): void;
  /** Messages pass from now on. */
  onOpen(): void;
}

/** The gate's side of one connection. */
export interface Checkpoint {
  /** Whether messages pass. Others are dropped. */
  readonly isOpen: boolean;
  /** This node's greeting, for its hello and before it closes. */
  greeting(): string;
  /**
   * Takes the peer's greeting; null if it has none.
   *
   * @throws Error saying why the peer is refused
   */
  hear(greeting: string | null): void;
  /** The connection has ended. */
  close(): void;
}
