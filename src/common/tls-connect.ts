/** Opens a TLS connection whose server the caller verifies. */

import { type ConnectionOptions, connect, type TLSSocket } from 'node:tls';

/**
 * Connects to any server. At `secureConnect`, `authorized` and `authorizationError` hold OpenSSL's verdict on the
 * chain, and the caller must decide. The host name is not checked.
 */
export function connectUnenforced(options: ConnectionOptions): TLSSocket {
  const socket = connect({
    ...options,
    rejectUnauthorized: false,
    checkServerIdentity: () => undefined,
  });
  // Node.js converts each valid chain for `checkServerIdentity`. Version 26.10 crashes there on secp256k1.
  Object.assign(socket, { getPeerCertificate: () => ({}) });
  return socket.once('secureConnect', () => Reflect.deleteProperty(socket, 'getPeerCertificate'));
}
