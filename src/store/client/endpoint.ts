/** Types for a server's address. They are part of the client's published types, so they import no X.509 code. */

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
