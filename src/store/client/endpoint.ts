/** A server's address. These types are published with the client's, so they import none of the X.509 code. */

import type { TLSSocket } from 'node:tls';
import type { SocketAddress } from '../../common/socket-address.ts';

export interface TlsDialer {
  connect(address: SocketAddress): TLSSocket;
  /** Explains an error that a retry would not cure. Null for others. */
  permanentCauseOf(error: Error): string | null;
}

export interface Endpoint extends SocketAddress {
  /** Null for plaintext. */
  readonly tls: TlsDialer | null;
}
