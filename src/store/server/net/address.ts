import type { Socket } from 'node:net';
import { formatAddress, remoteHostOf } from '../../../common/socket-address.ts';

/** The host and port at the other end of a socket, as in a URL. Undefined for a Unix socket, and for a lost connection. */
export function addressOf(socket: Socket): string | undefined {
  const host = remoteHostOf(socket);
  return host === undefined ? undefined : formatAddress({ host, port: socket.remotePort ?? 0 });
}

/** The TCP socket underlying a TLS socket, or the socket itself. Node.js has no public API for it. */
export const underlyingSocketOf = (socket: Socket & { readonly _parent?: Socket | null }): Socket =>
  socket._parent ?? socket;
