/**
 * Translates system and OpenSSL errors into readable reasons for a connection failure. In these messages, "the caller"
 * is the side that dialed.
 */

import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { ConnectionError, type ConnectionErrorCode } from '../../../common/connection-error.ts';
import { messageOf } from '../../../common/message-of.ts';
import { FrameError } from './frames.ts';

/** Whether a connection failed because nothing answered, as when the peer is down. */
export const isUnanswered = (error: Error): boolean =>
  error instanceof ConnectionError &&
  ['portClosed', 'nameNotFound', 'unreachable', 'silent'].includes(error.fault);

type CertificateProblem = readonly [code: ConnectionErrorCode, text: string];

const untrustedCa: CertificateProblem = [
  'unknownCa',
  'is signed by an authority that is not trusted',
];

/** Problems by node:tls error code. A code may also refer to a CA certificate in the chain. */
const certificateProblems = new Map<string, CertificateProblem>([
  ['CERT_HAS_EXPIRED', ['expired', 'has expired']],
  ['CERT_NOT_YET_VALID', ['notValidYet', 'is not valid yet']],
  ['UNABLE_TO_VERIFY_LEAF_SIGNATURE', untrustedCa],
  ['UNABLE_TO_GET_ISSUER_CERT', untrustedCa],
  ['UNABLE_TO_GET_ISSUER_CERT_LOCALLY', untrustedCa],
  ['SELF_SIGNED_CERT_IN_CHAIN', untrustedCa],
  ['DEPTH_ZERO_SELF_SIGNED_CERT', untrustedCa],
  // This code occurs when the issuing CA has the same name as a trusted CA, but a different key.
  ['CERT_SIGNATURE_FAILURE', untrustedCa],
]);

/**
 * Explains why the peer's certificate has failed verification.
 *
 * @param purpose the extended key usage that the certificate must allow
 */
export function certificateErrorOf(
  socket: TLSSocket,
  purpose: 'serverAuth' | 'clientAuth',
): ConnectionError {
  // `authorizationError` is typed as an Error, but holds an error code string at run time.
  const tlsCode = String(socket.authorizationError);
  const [code, text]: CertificateProblem =
    tlsCode === 'INVALID_PURPOSE'
      ? ['purpose', `does not allow ${purpose}`]
      : (certificateProblems.get(tlsCode) ?? ['unknownCa', `cannot be verified (${tlsCode})`]);
  const subject = purpose === 'clientAuth' ? 'the certificate of the caller' : 'its certificate';
  return new ConnectionError(code, `${subject} ${text}`);
}

export const noCertificateError = (): ConnectionError =>
  new ConnectionError('noCertificate', 'the caller has no certificate');

/** Extracts the reason from an OpenSSL message, which also contains memory addresses and source file names. */
function tlsReasonOf(error: Error): string {
  const { message, reason } = error as Error & { readonly reason?: string };
  return reason ?? /:SSL routines:[^:]*:([^:]+)/.exec(message)?.[1] ?? messageOf(error);
}

const lacksTls = /wrong version number|packet length too long|http request/;

/**
 * Explains why an outbound connection ended before the peer responded.
 *
 * @param error null if the other side has closed it
 */
export function dialErrorOf(socket: Socket, error: NodeJS.ErrnoException | null): Error {
  if (error === null) return closedByPeerError(socket);
  if (error instanceof FrameError) {
    return new ConnectionError('otherProtocol', 'the port speaks a different protocol');
  }
  const detail = messageOf(error);
  switch (error.code) {
    case undefined:
      return error;
    case 'ECONNREFUSED':
    case 'ENOENT':
      return new ConnectionError('portClosed', `the connection was refused (${detail})`);
    case 'ENOTFOUND':
    case 'EAI_AGAIN':
      return new ConnectionError('nameNotFound', `the host name was not found (${detail})`);
    case 'EHOSTUNREACH':
    case 'ENETUNREACH':
      return new ConnectionError('unreachable', `there is no route to the host (${detail})`);
    case 'ETIMEDOUT':
      return new ConnectionError('unreachable', `the attempt to connect timed out (${detail})`);
    case 'ECONNRESET':
    case 'EPIPE':
      return closedByPeerError(socket);
  }
  // Blame the certificate only if the error codes match. With `rejectUnauthorized: false`, a connection survives failed
  // verification, and may fail later for another reason.
  if (socket instanceof TLSSocket && error.code === String(socket.authorizationError)) {
    return certificateErrorOf(socket, 'serverAuth');
  }
  if (!detail.includes('SSL routines')) return error;
  if (lacksTls.test(detail))
    return new ConnectionError('portLacksTls', 'the port does not speak TLS');
  return failedHandshake(tlsReasonOf(error));
}

const closedByPeerError = (socket: Socket): ConnectionError =>
  socket instanceof TLSSocket
    ? new ConnectionError('tlsClosed', 'the TLS connection was closed without an answer')
    : new ConnectionError(
        'closed',
        'the connection was closed without an answer; the port may require TLS',
      );

const failedHandshake = (reason: string): ConnectionError =>
  new ConnectionError('handshake', `the TLS handshake has failed: ${reason}`);

/** The error for a node that has accepted a connection, but has not answered a padded hello frame. */
export const blackHoleError = (): Error =>
  new ConnectionError(
    'silent',
    'the port accepts connections, but large packets get no answer: check the MTU of the path',
  );

/** The error for a node that has not answered within `ms` milliseconds. */
export const timeoutErrorOf = (socket: Socket, ms: number): Error =>
  socket.connecting
    ? new ConnectionError('unreachable', `the attempt to connect timed out after ${ms} ms`)
    : new ConnectionError(
        'silent',
        `the port accepts connections, but is silent: no answer for ${ms} ms`,
      );

/** Returns a rejection if a client's first bytes are TLS or HTTP instead of a frame; otherwise null. */
export function detectOtherProtocol(first: Buffer): ConnectionError | null {
  if (first[0] === 0x16 && first[1] === 0x03)
    return new ConnectionError('clientHasTls', 'the caller speaks TLS, and this port does not');
  return /^[A-Z]+ \S+ HTTP\//.test(first.toString('latin1', 0, 256))
    ? new ConnectionError('http', 'the caller speaks HTTP, and this port is for nodes')
    : null;
}

/**
 * Explains why an inbound TLS handshake failed. Null if the client only disconnected or idled, as port probes do.
 *
 * @param error the error from the server's event `tlsClientError`
 */
export function handshakeErrorOf(error: Error): ConnectionError | null {
  if (!error.message.includes('SSL routines')) return null;
  const reason = tlsReasonOf(error);
  if (lacksTls.test(reason)) {
    return new ConnectionError(
      'clientLacksTls',
      'the caller does not speak TLS, and this port needs it',
    );
  }
  if (reason.includes('did not return a certificate')) return noCertificateError();
  if (/alert.* (certificate|unknown ca)/.test(reason)) {
    return new ConnectionError(
      'distrusted',
      `the caller does not accept the certificate of this port (${reason})`,
    );
  }
  return failedHandshake(reason);
}
