/** Verifies client certificates after the TLS handshake. */

import type { Server, TLSSocket } from 'node:tls';
import { ConnectionError } from '../../../common/connection-error.ts';
import { errorOf, messageOf } from '../../../common/message-of.ts';
import { remoteHostOf } from '../../../common/socket-address.ts';
import { certificateErrorOf, noCertificateError } from './errors.ts';
import type { TcpNetworkOptions } from './options.ts';

type Checks = Pick<NonNullable<TcpNetworkOptions['tls']>, 'checkCaller' | 'verifier'>;

/** Resolves to the rejection of a client, or to null. A check that throws rejects the client. */
export type VerifyClient = (socket: TLSSocket) => Promise<Error | null>;

/** @param current returns the current verification callbacks, which may change when certificates are rotated */
export function createClientVerifier(server: Server, current: () => Checks): VerifyClient {
  const results = new WeakMap<TLSSocket, Promise<Error | null>>();
  const verify: VerifyClient = (socket) => {
    const result =
      results.get(socket) ??
      checkCertificate(socket, current()).catch(
        (error) =>
          new ConnectionError(
            'unknownCa',
            `the certificate of the caller cannot be verified (${messageOf(error)})`,
          ),
      );
    results.set(socket, result);
    return result;
  };
  // A custom verifier must run before Node.js's own handler, which may discard the intermediate CAs (see
  // store/x509/peer-chains.ts). `keylog` is the only event that exposes the socket before the handshake ends.
  server.on('keylog', (_line, socket) => {
    if (!current().verifier || results.has(socket)) return;
    socket.prependOnceListener('secure', () => current().verifier && verify(socket));
  });
  return verify;
}

async function checkCertificate(
  socket: TLSSocket,
  { verifier, checkCaller }: Checks,
): Promise<Error | null> {
  if (verifier) {
    const rejection = await verifier.ofCaller(socket);
    return rejection === null ? null : errorOf(rejection);
  }
  // Node.js reports a resumed TLS session as authorized even if it had no client certificate.
  if (socket.getPeerCertificate()?.raw === undefined) return noCertificateError();
  if (!socket.authorized) return certificateErrorOf(socket, 'clientAuth');
  const problem =
    (await checkCaller?.(socket.getPeerCertificate(true), remoteHostOf(socket))) ?? null;
  return problem === null ? null : new Error(`the certificate of the caller ${problem}`);
}
