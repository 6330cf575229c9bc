import type { Socket } from 'node:net';

/** The host and port at the other end of a socket, as in a URL. Undefined if the connection was lost before. */
export function addressOf({ remoteAddress, remotePort }: Socket): string | undefined {
  // A listener at [::] sees an IPv4 client as ::ffff:10.0.0.1.
  const host = remoteAddress?.replace(/^::ffff:(?=\d+\.)/, '');
  if (host === undefined) return undefined;
  return host.includes(':') ? `[${host}]:${remotePort}` : `${host}:${remotePort}`;
}
