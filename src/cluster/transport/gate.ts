/**
 * Per-connection admission control. Both sides exchange an identity handshake (a "greeting") when they connect, and
 * again whenever it changes. The network carries handshakes as opaque strings, in order with the messages.
 */

export interface Gate {
  /** Called when the network is listening. If the network never calls this, identity checks stay disabled. */
  begin(): void;
  /** Called for each new connection, when this node dials a peer or receives a peer's hello frame. */
  watch(peer: string, connection: GatedConnection): Checkpoint;
}

/** The operations that a gate can perform on a connection. */
export interface GatedConnection {
  /** Whether this node dialed the peer. */
  readonly isOutgoing: boolean;
  /** Sends an identity handshake. Called only after the peer has sent one. */
  tell(greeting: string): void;
  /** Rejects the peer, and closes the connection. */
  refuse(rejection: Error): void;
  /** Called when the gate starts to allow messages on this connection. */
  onOpen(): void;
}

/** The identity check of one connection. It is unrelated to storage checkpoints. */
export interface Checkpoint {
  /** Whether messages are delivered. While it is false, they are dropped. */
  readonly isOpen: boolean;
  /** Returns this node's identity handshake. It is sent in the hello frame, and again before the connection closes. */
  greeting(): string;
  /**
   * Validates the peer's identity handshake, which is null if the peer sent none.
   *
   * @throws Error with the reason for rejecting the peer
   */
  hear(greeting: string | null): void;
  /** The connection has ended. */
  close(): void;
}
