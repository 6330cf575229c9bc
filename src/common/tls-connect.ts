/** Opens a TLS connection, and leaves it to the caller to accept or reject the server's certificate. */

import { type ConnectionOptions, connect, type TLSSocket } from 'node:tls';

/**
 * Opens a TLS connection without rejecting an untrusted certificate or checking the host name. On `secureConnect`, the
 * caller must check `authorized` and `authorizationError`, which hold the result of OpenSSL's chain verification.
 */
export function connectWithoutRejecting(options: ConnectionOptions): TLSSocket {
  const socket = connect({
    ...options,
    rejectUnauthorized: false,
    checkServerIdentity: () => undefined,
  });
  // Stub out `getPeerCertificate` during the handshake. Node.js calls it to build the argument of
  // `checkServerIdentity`, and version 26.10 crashes in that call on a secp256k1 certificate.
  Object.assign(socket, { getPeerCertificate: () => ({}) });
  return socket.once('secureConnect', () => Reflect.deleteProperty(socket, 'getPeerCertificate'));
}
