/** The options of a network over TCP. */

import type { DetailedPeerCertificate, PeerCertificate, TLSSocket, TlsOptions } from 'node:tls';
import type { OptionKinds } from '../../common/options.ts';

/** The options of `TcpNetwork`. */
export interface TcpNetworkOptions {
  /**
   * The address of each node, including this one, as host:port. One that begins with `tcp://` is used
   * without `tls`, so that nodes can turn TLS on one after the other. A Unix socket is `unix://PATH`,
   * or `unixs://PATH` to use `tls`.
   */
  readonly addresses: { readonly [node: string]: string };
  /**
   * Where this node listens, if that differs. Several addresses are separated by commas. The host `*`
   * stands for all addresses of IPv4 and IPv6.
   */
  readonly listen?: string;
  /**
   * The keys and certificates for both directions, as in node:tls: `key`, `cert` and `ca`. Both
   * sides must show a certificate of that authority. Its name is not compared with the node's.
   * With `rejectUnauthorized: false`, any certificate will do. So connections are encrypted, but
   * everyone who can reach the port can still claim to be a node.
   * Default: no encryption, and everyone who can reach the port can claim to be a node.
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
    /** False: callers need no certificate, so everyone can claim to be a node. Default: true. */
    readonly requestCert?: boolean;
    /** The credentials that this node uses when it calls another one. Default: `key`, `cert` and `ca`. */
    readonly asCaller?: Pick<TlsOptions, 'key' | 'cert' | 'ca'>;
    /** Checks the certificate of a node that was called, as in node:tls. Default: no check. */
    readonly checkServerIdentity?: (host: string, shown: PeerCertificate) => Error | undefined;
    /**
     * Checks a caller's certificate after its authority. Resolves to null, or to the fault, such as
     * "is revoked", which the caller is told.
     */
    readonly checkCaller?: (
      certificate: DetailedPeerCertificate,
      address: string | undefined,
    ) => Promise<string | null>;
    /**
     * Replaces all other checks of certificates, including that of the authority. It verifies a connection once, so
     * turn off renegotiation in `secureOptions`.
     */
    readonly verifier?: Verifier;
  };
  /** The longest message, in bytes. Default: 16 MiB. */
  readonly maxMessageBytes?: number;
  /**
   * The maximum number of bytes that may wait in each of the two lanes to a node. Further messages are lost. A long
   * message counts as half of this at most. Default: 64 MiB.
   */
  readonly maxWaitingBytes?: number;
  /**
   * The maximum number of incoming connections at each address: two of each peer, and those of callers that are not
   * identified yet. Each needs a file descriptor. Default: 2048.
   */
  readonly maxConnections?: number;
  readonly observer?: TcpObserver;
  /** The answer to a node that asks for the members. Default: such questions are refused. */
  readonly introduction?: () => Promise<string>;
  /** What this node tells its peers about itself when it connects, such as its version. */
  readonly about?: string;
  /**
   * Called when a node connects, with what it tells about itself, or null. Throws an Error to refuse
   * the node, which is told the message. A node that is no peer is refused in any case. Default: every
   * peer is accepted.
   */
  readonly admit?: (peer: string, about: string | null) => void;
}

/** Verifies the peer of a connection, once, after the handshake. */
export interface Verifier {
  /** Resolves to null, or to why the caller is refused, such as "the caller has no certificate". */
  ofCaller(socket: TLSSocket): Promise<string | null>;
  /** Returns null, or why the node at this host is refused, such as "its certificate has expired". It must not throw. */
  ofCalled(socket: TLSSocket, host: string): string | null;
}

/** Events of connections, for logs and metrics. Called after each event. They must not throw. */
export interface TcpObserver {
  /** This node is connected to a peer. Messages to it arrive from now on. */
  onConnected?(peer: string): void;
  /** The connection to a peer has ended or has failed. It is tried again. `cause` is the error behind the reason. */
  onDisconnected?(peer: string, reason: string, cause?: Error): void;
  /** A peer has refused this node, for example because the cluster's name differs. */
  onRefused?(peer: string, reason: string): void;
  /**
   * A caller was refused, because it is not a peer or has broken the protocol. `peer` is null when
   * it is unknown. The reason includes its address. Also called when a stranger has answered at a
   * peer's address. `about` is what a caller has told about itself. `caller` has its host, the
   * name that it has claimed, which nothing proves, and the error if its TLS handshake has failed.
   */
  onTurnedAway?(
    peer: string | null,
    reason: string,
    about?: string,
    caller?: { readonly host: string; readonly name: string | null; readonly cause?: Error },
  ): void;
  /** A peer has called this node, and was accepted. */
  onWelcomed?(peer: string, about?: string): void;
  /** The connection from a peer that was accepted has ended, and no newer one replaces it. */
  onCallEnded?(peer: string): void;
  /** A message to a peer was dropped, because too much is waiting or the message is too long. */
  onMessageLost?(peer: string, reason: 'waiting' | 'tooLong'): void;
}

export const tcpOptionKinds: OptionKinds<TcpNetworkOptions> = {
  addresses: 'object',
  listen: 'text',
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
 * The delay before a new attempt to connect, in milliseconds. It doubles each time, and is drawn at
 * random from its upper half.
 */
export const firstRetryMs = 50;
export const maxRetryMs = 2000;

/**
 * The longest such delay of a node with a gate, while the peer's host is up and its port is closed. A peer
 * that starts without its data must be called before it founds a cluster of its own.
 */
export const maxClosedPortRetryMs = 250;

/**
 * The time limit for connecting and being accepted, in milliseconds. It doubles while the peer's host answers, but
 * too late. A caller always has the longest time for its hello.
 */
export const helloTimeoutMs = 3000;
export const maxHelloTimeoutMs = 12_000;

/** How long a refused caller has to read the reason, in milliseconds. */
export const closingMs = 1000;

/** The interval of pings, and the least silence after which a peer is gone, in milliseconds. */
export const pingIntervalMs = 500;
export const silenceMs = 2000;

/** The most connections whose caller has not said its name yet. */
export const maxStrangers = 64;
