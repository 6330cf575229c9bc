/**
 * Types for a server's address. This module must not import X.509 code, because it is part of the client's published
 * type declarations.
 */

import type { TLSSocket } from 'node:tls';
import type { SocketAddress } from '../../common/socket-address.ts';

export interface TlsDialer {
  connect(address: SocketAddress): TLSSocket;
  /** Explains a permanent TLS error. Returns null if a retry may succeed. */
  permanentCauseOf(error: Error): string | null;
}

export interface Endpoint extends SocketAddress {
  /** Opens TLS connections to this endpoint. Null if the endpoint uses plaintext. */
  readonly tls: TlsDialer | null;
}
