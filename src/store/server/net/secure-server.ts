/** The TLS side of a listener for clients. */

import { Server, type TLSSocket, type TlsOptions } from 'node:tls';
import { callerFault } from '../../../transport/index.ts';
import type { Problems } from '../log/problems.ts';
import type { Certificates } from '../tls/certificates.ts';
import { noteRefusal, watchHandshakes } from './handshakes.ts';

/** The time limit of a handshake, in milliseconds. */
const handshakeMs = 10_000;

export class SecureServer extends Server {
  #checkCaller: Certificates['checkCaller'];

  /** @param onAccepted gets the connections whose certificates have passed all checks */
  constructor(
    tls: Certificates,
    problems: Problems | undefined,
    onAccepted: (socket: TLSSocket) => void,
  ) {
    super(optionsOf(tls));
    this.#checkCaller = tls.checkCaller;
    if (problems) watchHandshakes(this, problems);
    this.on('secureConnection', async (socket) => {
      if (!tls.requestCert || this.#checkCaller === undefined) return onAccepted(socket);
      socket.on('error', () => {});
      const fault = await callerFault(socket, this.#checkCaller);
      if (fault === null) return onAccepted(socket);
      if (problems) noteRefusal(problems, socket, fault);
      socket.destroy();
    });
  }

  /** Uses other certificates for new connections. */
  renew(tls: Certificates): void {
    this.setSecureContext(optionsOf(tls));
    this.#checkCaller = tls.checkCaller;
  }
}

const optionsOf = (tls: Certificates): TlsOptions => ({
  ...tls,
  noDelay: true,
  ALPNProtocols: ['h2', 'http/1.1'],
  handshakeTimeout: handshakeMs,
  rejectUnauthorized: true,
});
