/** Reports clients whose TLS handshakes fail. */

import type { Socket } from 'node:net';
import type { Server, TLSSocket } from 'node:tls';
import { remoteHostOf } from '../../../common/socket-address.ts';
import { handshakeFault } from '../../../transport/index.ts';
import type { Problems } from '../log/problems.ts';
import { carrierOf } from './address.ts';

/** Each kind of failure is one series of events, however many clients have it. The first kind that matches is used. */
const kinds: readonly (readonly [kind: string, cause: RegExp, remedy: string])[] = [
  [
    'revoked',
    /is revoked/,
    'if the client is still trusted, give it a new certificate, which --client-crl-file does not list',
  ],
  ['revocation-list', /revocation list/, 'repair --client-crl-file'],
  [
    'common-name',
    /common name that is not allowed/,
    'give the client a certificate with a name in --client-cert-allowed-cn, or add its name there',
  ],
  [
    'host',
    /no host that is allowed/,
    'give the client a certificate for a host in --client-cert-allowed-hostname, or add its host there',
  ],
  ['plain', /does not speak TLS/, 'let the client use https'],
  [
    'no-certificate',
    /has no certificate/,
    'give the client a certificate of the authority in --trusted-ca-file (etcdctl: --cert and --key)',
  ],
  [
    'dates',
    /has expired|not valid yet/,
    'renew the certificate of the client. If it is valid, check its authority, and the clock of this machine',
  ],
  [
    'chain',
    /is not acceptable/,
    'issue the certificate or the authority that the cause names again, without this fault',
  ],
  [
    'purpose',
    /clientAuth/,
    'give the client a certificate whose extended key usage has clientAuth',
  ],
  [
    'authority',
    /not trusted|cannot be verified/,
    'give the client a certificate of the authority in --trusted-ca-file, or add its authority to that file',
  ],
  [
    'distrust',
    /does not accept/,
    'give the client the authority of --cert-file (etcdctl: --cacert), and let it use a host that this certificate names. Check that it has not expired',
  ],
];

const other = [
  'other',
  null,
  'compare the TLS settings of the client with --cipher-suites, --tls-min-version and --tls-max-version',
] as const;

export function watchHandshakes(server: Server, problems: Problems): void {
  // A socket only remembers its address if it was asked while it was open.
  server.on('connection', (socket: Socket) => void socket.remoteAddress);
  server.on('tlsClientError', (error, socket) => {
    const fault = handshakeFault(error);
    if (fault !== null) noteRefusal(problems, socket, fault);
    // Node.js leaves it open after the time limit of the handshake.
    socket.destroy();
  });
}

export function noteRefusal(problems: Problems, socket: TLSSocket, fault: string): void {
  const [kind, , remedy] = kinds.find(([, cause]) => cause.test(fault)) ?? other;
  problems.note(`client-tls:${kind}`, {
    what: 'the TLS handshake of a client has failed',
    inEtcd: 'rejected connection on client endpoint',
    cause: `${fault} (a caller from ${hostOf(socket)})`,
    remedy,
  });
}

/** Node.js closes the socket before it reports a failure. Only the TCP socket below it still knows the host. */
const hostOf = (socket: TLSSocket): string => remoteHostOf(carrierOf(socket)) ?? 'an unknown host';
