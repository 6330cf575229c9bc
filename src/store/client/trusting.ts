/**
 * Opens encrypted connections. OpenSSL refuses some certificates that etcd's clients accept, so these get a second
 * look, by etcd's rules.
 */

import { type ConnectionOptions, checkServerIdentity, connect, type TLSSocket } from 'node:tls';
import { timeOfDayMs } from '../../common/time-of-day.ts';
import {
  type Certificate,
  certificatesIn,
  readPem,
  shownChains,
  untrusted,
  verify,
} from '../x509/index.ts';

/** A socket whose server is refused is destroyed before others hear of `secureConnect`. */
export function connectSecurely(options: ConnectionOptions & { readonly host: string }): TLSSocket {
  const { ca, crl, session, servername, host } = options;
  const { rejectUnauthorized = process.env['NODE_TLS_REJECT_UNAUTHORIZED'] !== '0' } = options;
  // Only Node.js can apply the other options.
  if (!ca || crl || session || rejectUnauthorized === false) return connect(options);
  const unchecked = { rejectUnauthorized: false, checkServerIdentity: () => undefined };
  const socket = connect({ ...options, ...unchecked });
  return socket.once('secureConnect', () => {
    const shown = socket.getPeerCertificate(socket.authorized);
    const checkHost = options.checkServerIdentity ?? checkServerIdentity;
    const error =
      (socket.authorized ? null : chainError(socket, ca)) ?? checkHost(servername || host, shown);
    if (error) socket.destroy(error);
  });
}

function chainError(socket: TLSSocket, ca: NonNullable<ConnectionOptions['ca']>): Error | null {
  const texts = [ca].flat().flatMap((file) => certificatesIn(Buffer.from(file).toString()));
  const authorities = texts.flatMap(readable);
  const demands = { authorities, purpose: 'serverAuth', nowMs: timeOfDayMs() } as const;
  const fault = shownChains.faultOf(socket, (shown) => verify(shown, demands).fault?.text ?? null);
  if (fault === null) return null;
  const code = fault.startsWith(untrusted.text) ? 'UNABLE_TO_GET_ISSUER_CERT' : 'CERT_REJECTED';
  return Object.assign(new Error(`the certificate of the server ${fault}`), { code });
}

function readable(text: string): Certificate[] {
  try {
    return [readPem(text)];
  } catch {
    return [];
  }
}
