/** The options of a network over TCP. */

import type { DetailedPeerCertificate, PeerCertificate, TLSSocket, TlsOptions } from 'node:tls';
import type { OptionKinds } from '../../../common/options.ts';

/** The options of `TcpNetwork`. */
export interface TcpNetworkOptions {
  /**
   * The address of each node, including this one, as host:port. One that begins with `tcp://` is used
   * without `tls`, for enabling TLS in a running cluster (docs/library/cluster.md#enable-tls). A Unix socket is `unix://PATH`,
   * or `unixs://PATH` to use `tls`.
   */
  readonly addresses: { readonly [node: string]: string };
  /**
   * The listen address, if it differs from this node's entry in `addresses`. Separate several addresses with commas.
   * The host `*` means all IPv4 and IPv6 addresses.
   */
  readonly listen?: string;
  /** False opens no port, for a node that will never have a peer. Default: true. */
  readonly isListening?: boolean;
  /**
   * The keys and certificates for both directions, as in node:tls: `key`, `cert` and `ca`. Both
   * sides must present a certificate signed by that CA. Its name is not compared with the node's.
   * `ca` is required, unless there is a `verifier`, or both `checkCaller` and `checkServerIdentity`.
   * With `rejectUnauthorized: false`, any certificate is accepted: connections are encrypted, but
   * anyone who can reach the port can still impersonate a node.
   * Default: no encryption, and anyone who can reach the port can impersonate a node.
   */
  readonly tls?: Pick<
    TlsOptions,
    | 'key'
    | 'cert'
    | 'ca'
    | 'passphrase'
    | 'minVersion'
    | 'maxVersion'
    | 'ciphers'
    | 'secureOptions'
    | 'rejectUnauthorized'
  > & {
    /** If false, no client certificate is required, so anyone can claim to be a node. Default: true. */
    readonly requestCert?: boolean;
    /** The TLS client credentials for outbound connections. Default: `key`, `cert` and `ca`. */
    readonly asCaller?: Pick<TlsOptions, 'key' | 'cert' | 'ca'>;
    /** Checks the certificate of a dialed node, as in node:tls. Default: no check. */
    readonly checkServerIdentity?: (host: string, shown: PeerCertificate) => Error | undefined;
    /**
     * An additional check of a client certificate, after CA verification. Resolves to null to accept it, or to a reason
     * such as "is revoked", which is sent to the client.
     */
    readonly checkCaller?: (
      certificate: DetailedPeerCertificate,
      address: string | undefined,
    ) => Promise<string | null>;
    /**
     * Replaces all other certificate checks, including CA verification. Each connection is verified only once, so turn
     * off renegotiation in `secureOptions`.
     */
    readonly verifier?: Verifier;
  };
  /** The maximum message size, in bytes. Default: 16 MiB. */
  readonly maxMessageBytes?: number;
  /**
   * The maximum number of bytes buffered in each of the two connections to a node. Further messages are dropped. A
   * single large message counts as at most half of this limit. Default: 64 MiB.
   */
  readonly maxWaitingBytes?: number;
  /**
   * The maximum number of incoming connections at each address: two per peer, plus those of clients that are not
   * identified yet. Each needs a file descriptor. Default: 2048.
   */
  readonly maxConnections?: number;
  readonly observer?: TcpObserver;
  /** Returns the response to a member discovery request. By default, such requests are rejected. */
  readonly introduction?: () => Promise<string>;
  /** Metadata that this node sends to its peers when it connects, such as its version. */
  readonly about?: string;
  /**
   * Called when a node connects, with its `about` metadata or null. Throw an Error to reject the node, which receives
   * the message. Nodes without a known address are always rejected. By default, every peer is accepted.
   */
  readonly admit?: (peer: string, about: string | null) => void;
}

/** Verifies the peer of a connection, once, after the handshake. */
export interface Verifier {
  /** Verifies a client. Resolves to null, or to a rejection reason such as "the caller has no certificate". */
  ofCaller(socket: TLSSocket): Promise<string | Error | null>;
  /** Verifies a dialed server. Returns null, or a reason such as "its certificate has expired". It must not throw. */
  ofCalled(socket: TLSSocket, host: string): string | Error | null;
}

/** Callbacks for connection events, for logs and metrics. Each is called after its event, and must not throw. */
export interface TcpObserver {
  /** This node is connected to a peer. Messages to it arrive from now on. */
  onConnected?(peer: string): void;
  /** Called when the connection to a peer closes or fails. The network reconnects. `cause` is the underlying error. */
  onDisconnected?(peer: string, reason: string, cause?: Error): void;
  /** A peer has refused this node, for example because the cluster's name differs. */
  onRefused?(peer: string, reason: string): void;
  /**
   * Called when this node rejects an inbound connection from an unknown node, or for a protocol violation. Also called
   * when a dialed node fails the identity check. `peer` is null if unknown. `reason` includes the remote address.
   * `about` is the remote node's metadata. `caller` has the host of an inbound connection, the unverified name that it
   * claims, and the underlying error.
   */
  onTurnedAway?(
    peer: string | null,
    reason: string,
    about?: string,
    caller?: { readonly host: string; readonly name: string | null; readonly cause?: Error },
  ): void;
  /** Called when an inbound connection from a peer is accepted. */
  onWelcomed?(peer: string, about?: string): void;
  /** Called when an accepted inbound connection has closed, and no newer one replaces it. */
  onCallEnded?(peer: string): void;
  /** A message to a peer was dropped, because the send buffer is full or the message is too long. */
  onMessageLost?(peer: string, reason: 'waiting' | 'tooLong'): void;
}

export const tcpOptionKinds: OptionKinds<TcpNetworkOptions> = {
  addresses: 'object',
  listen: 'text',
  isListening: 'boolean',
  tls: 'object',
  maxMessageBytes: 'number',
  maxWaitingBytes: 'number',
  maxConnections: 'number',
  observer: 'object',
  introduction: 'function',
  about: 'text',
  admit: 'function',
};

export const tlsOptionKinds: OptionKinds<NonNullable<TcpNetworkOptions['tls']>> = {
  key: 'any',
  cert: 'any',
  ca: 'any',
  passphrase: 'text',
  minVersion: 'text',
  maxVersion: 'text',
  ciphers: 'text',
  secureOptions: 'number',
  rejectUnauthorized: 'boolean',
  requestCert: 'boolean',
  asCaller: 'object',
  checkServerIdentity: 'function',
  checkCaller: 'function',
  verifier: 'object',
};

export const tcpObserverKinds: OptionKinds<TcpObserver> = {
  onConnected: 'function',
  onDisconnected: 'function',
  onRefused: 'function',
  onTurnedAway: 'function',
  onWelcomed: 'function',
  onCallEnded: 'function',
  onMessageLost: 'function',
};

export interface TcpLimits {
  readonly maxMessageBytes: number;
  readonly maxWaitingBytes: number;
}

export const defaultTcpLimits: TcpLimits = {
  maxMessageBytes: 16 * 1024 * 1024,
  maxWaitingBytes: 64 * 1024 * 1024,
};

/**
 * The bounds of the exponential reconnect backoff, in milliseconds. Each delay is jittered to between 50 % and 100 %.
 */
export const firstRetryMs = 50;
export const maxRetryMs = 2000;

/**
 * The maximum reconnect backoff while a peer's port refuses connections, if identity checks are enabled. It is short
 * because this node must reach a peer that restarts without its data before that peer bootstraps a new cluster.
 */
export const maxClosedPortRetryMs = 250;

/**
 * The timeout for connecting and being accepted, in milliseconds. It doubles, up to the maximum, whenever the TCP
 * connection succeeds but the reply is too late. The listener always waits the maximum for a hello frame.
 */
export const helloTimeoutMs = 3000;
export const maxHelloTimeoutMs = 12_000;

/** The padding of a hello frame that tests whether a link carries large packets. It fills a jumbo frame. */
export const helloPaddingBytes = 9000;

/** How long a rejected client has to read the reason, in milliseconds. */
export const closeTimeoutMs = 1000;

/** The ping interval, and the minimum silence after which a peer is considered dead, in milliseconds. */
export const pingIntervalMs = 500;
export const silenceMs = 2000;

/** The maximum number of inbound connections that have not identified themselves yet. */
export const maxUnidentifiedConnections = 64;
