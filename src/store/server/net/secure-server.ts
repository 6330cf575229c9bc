/** The TLS side of a listener for clients. */

import { Server, type TLSSocket, type TlsOptions } from 'node:tls';
import { createClientVerifier } from '../../../cluster/transport/index.ts';
import type { Problems } from '../log/problems.ts';
import type { Certificates } from '../tls/certificates.ts';
import { reportRefusal, watchHandshakes } from './handshakes.ts';

/** The time limit of a handshake, in milliseconds. */
const handshakeTimeoutMs = 10_000;

export class SecureServer extends Server {
  #tls: Certificates;

  /** @param onAccepted gets the connections whose certificates have passed all checks */
  constructor(
    tls: Certificates,
    problems: Problems | undefined,
    onAccepted: (socket: TLSSocket) => void,
  ) {
    super(optionsOf(tls));
    this.#tls = tls;
    if (problems) watchHandshakes(this, problems);
    if (tls.requestCert) this.#verifyClients(problems, onAccepted);
    else this.on('secureConnection', onAccepted);
  }

  #verifyClients(problems: Problems | undefined, onAccepted: (socket: TLSSocket) => void): void {
    const verdictOf = createClientVerifier(this, () => this.#tls);
    // `rejectUnauthorized` has two effects: it sends an alert to a client without a certificate, and it enforces
    // OpenSSL's verification. Only this private field can turn off the second effect alone. The verifier enforces
    // OpenSSL's result instead, because it can allow the known exceptions and report the cause.
    this.on('keylog', (_line, socket) => Object.assign(socket, { _rejectUnauthorized: false }));
    this.on('secureConnection', async (socket) => {
      socket.on('error', () => {});
      const rejection = await verdictOf(socket);
      if (rejection === null) return onAccepted(socket);
      if (problems) reportRefusal(problems, socket, rejection);
      socket.destroy();
    });
  }

  /** Replaces the certificates used for new connections. */
  renew(tls: Certificates): void {
    this.setSecureContext(optionsOf(tls));
    this.#tls = tls;
  }
}

const optionsOf = (tls: Certificates): TlsOptions => ({
  ...tls,
  noDelay: true,
  ALPNProtocols: ['h2', 'http/1.1'],
  handshakeTimeout: handshakeTimeoutMs,
  rejectUnauthorized: true,
});
