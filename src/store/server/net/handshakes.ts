/** Reports clients whose TLS handshakes fail. */

import type { Socket } from 'node:net';
import type { Server, TLSSocket } from 'node:tls';
import { handshakeErrorOf } from '../../../cluster/transport/index.ts';
import {
  type ConnectionErrorCode,
  connectionErrorCodeOf,
} from '../../../common/connection-error.ts';
import { byAudience, phrase, setting, type Text } from '../../../common/phrase.ts';
import { remoteHostOf } from '../../../common/socket-address.ts';
import type { Problems } from '../log/problems.ts';
import { underlyingSocketOf } from './address.ts';

const tool = byAudience({ operator: 'etcdctl', programmer: 'npx raftwright ctl' });

/** TLS handshake failures and their fixes. Each kind is logged as one warning, however many clients it affects. */
const kinds: readonly (readonly [
  kind: string,
  codes: readonly ConnectionErrorCode[],
  remedy: Text,
])[] = [
  [
    'revoked',
    ['revoked'],
    phrase`if the client is still trusted, give it a new certificate, which ${setting('client-crl-file')} does not list`,
  ],
  ['revocation-list', ['revocationList'], phrase`repair ${setting('client-crl-file')}`],
  [
    'common-name',
    ['commonName'],
    phrase`give the client a certificate with a name in ${setting('client-cert-allowed-cn')}, or add its name there`,
  ],
  [
    'host',
    ['allowedHost'],
    phrase`give the client a certificate for a host in ${setting('client-cert-allowed-hostname')}, or add its host there`,
  ],
  ['plain', ['clientLacksTls'], 'configure the client to use https'],
  [
    'no-certificate',
    ['noCertificate'],
    phrase`give the client a certificate from the CA in ${setting('trusted-ca-file')} (${tool}: --cert and --key)`,
  ],
  [
    'dates',
    ['expired', 'notValidYet'],
    'renew the certificate of the client. If it is valid, check its CA, and the clock of this machine',
  ],
  [
    'chain',
    ['unacceptable'],
    'correct the problem named in the cause, and reissue that certificate or CA',
  ],
  ['purpose', ['purpose'], 'give the client a certificate whose extended key usage has clientAuth'],
  [
    'authority',
    ['unknownCa'],
    phrase`give the client a certificate from the CA in ${setting('trusted-ca-file')}, or add its CA to that file`,
  ],
  [
    'distrust',
    ['distrusted'],
    phrase`give the client the CA of ${setting('cert-file')} (${tool}: --cacert), and connect by a host name that this certificate covers. Check that it has not expired`,
  ],
];

const other: (typeof kinds)[number] = [
  'other',
  [],
  phrase`compare the TLS settings of the client with ${setting('cipher-suites')}, ${setting('tls-min-version')} and ${setting('tls-max-version')}`,
];

export function watchHandshakes(server: Server, problems: Problems): void {
  // A socket caches its remote address only if the address is read while the socket is open.
  server.on('connection', (socket: Socket) => void socket.remoteAddress);
  server.on('tlsClientError', (error, socket) => {
    const cause = handshakeErrorOf(error);
    if (cause !== null) reportRefusal(problems, socket, cause);
    // Node.js leaves the socket open after a handshake timeout.
    socket.destroy();
  });
}

export function reportRefusal(problems: Problems, socket: TLSSocket, cause: Error): void {
  const code = connectionErrorCodeOf(cause);
  const [kind, , remedy] = kinds.find(([, codes]) => codes.some((it) => it === code)) ?? other;
  problems.note(`client-tls:${kind}`, {
    what: 'a client TLS handshake failed',
    inEtcd: 'rejected connection on client endpoint',
    cause: `${cause.message} (a client at ${hostOf(socket)})`,
    remedy,
  });
}

/**
 * The client's host. It is read from the TCP socket, because Node.js closes the TLS socket before it reports a failure.
 */
const hostOf = (socket: TLSSocket): string =>
  remoteHostOf(underlyingSocketOf(socket)) ?? 'an unknown host';
