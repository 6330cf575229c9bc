/** Says in plain words why a connection has failed. The errors of the system and of OpenSSL often do not. */

import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { messageOf } from '../../common/message-of.ts';
import { FrameFault } from './frames.ts';

const unknownAuthority = 'is signed by an authority that is not trusted';

/** By the codes of node:tls. Each also stands for the certificates of the authorities in the chain. */
const certificateFaults = new Map([
  ['CERT_HAS_EXPIRED', 'has expired'],
  ['CERT_NOT_YET_VALID', 'is not valid yet'],
  ['UNABLE_TO_VERIFY_LEAF_SIGNATURE', unknownAuthority],
  ['UNABLE_TO_GET_ISSUER_CERT', unknownAuthority],
  ['UNABLE_TO_GET_ISSUER_CERT_LOCALLY', unknownAuthority],
  ['SELF_SIGNED_CERT_IN_CHAIN', unknownAuthority],
  ['DEPTH_ZERO_SELF_SIGNED_CERT', unknownAuthority],
  // Another authority has the same name as a trusted one.
  ['CERT_SIGNATURE_FAILURE', unknownAuthority],
]);

/**
 * What is wrong with the other side's certificate, as the end of a sentence; null if no check has failed.
 *
 * @param purpose what the certificate must allow
 */
export function certificateFault(
  socket: TLSSocket,
  purpose: 'serverAuth' | 'clientAuth',
): string | null {
  if (!socket.authorizationError) return null;
  // Despite its type, it is the code of the error.
  const code = String(socket.authorizationError);
  if (code === 'INVALID_PURPOSE') return `does not allow ${purpose}`;
  return certificateFaults.get(code) ?? `cannot be verified (${code})`;
}

/** OpenSSL's own message begins with addresses and the names of its source files. */
function tlsFault(error: Error): string {
  const { message, reason } = error as Error & { readonly reason?: string };
  return reason ?? /:SSL routines:[^:]*:([^:]+)/.exec(message)?.[1] ?? messageOf(error);
}

const lacksTls = /wrong version number|packet length too long|http request/;

/**
 * Why a connection to a node has ended before the node has answered.
 *
 * @param error null if the other side has closed it
 */
export function callFault(socket: Socket, error: NodeJS.ErrnoException | null): string {
  const told = messageOf(error);
  if (error instanceof FrameFault) return 'a program with another protocol answers there';
  switch (error === null ? 'ECONNRESET' : error.code) {
    case undefined:
      return told;
    case 'ECONNREFUSED':
    case 'ENOENT':
      return `the connection was refused (${told})`;
    case 'ENOTFOUND':
    case 'EAI_AGAIN':
      return `the host name was not found (${told})`;
    case 'EHOSTUNREACH':
    case 'ENETUNREACH':
      return `there is no route to the host (${told})`;
    case 'ETIMEDOUT':
      return `the attempt to connect timed out (${told})`;
    case 'ECONNRESET':
    case 'EPIPE':
      return socket instanceof TLSSocket
        ? 'the TLS connection was closed without an answer'
        : 'the connection was closed without an answer, as by a port that needs TLS';
  }
  // With `rejectUnauthorized: false`, a connection goes on after a check has failed.
  if (socket instanceof TLSSocket && error?.code === String(socket.authorizationError)) {
    return `its certificate ${certificateFault(socket, 'serverAuth')}`;
  }
  if (error === null || !told.includes('SSL routines')) return told;
  if (lacksTls.test(told)) return 'the port does not speak TLS';
  return `the TLS handshake has failed: ${tlsFault(error)}`;
}

/** The error for a node that has not answered within this time. */
export const timeoutOf = (socket: Socket, ms: number): Error =>
  new Error(
    socket.connecting
      ? `the attempt to connect timed out after ${ms} ms`
      : `the port accepts connections, but is silent: no answer for ${ms} ms`,
  );

/** Why a caller's first bytes are no frame, if they are of a known protocol. */
export function foreignProtocol(first: Buffer): string | null {
  if (first[0] === 0x16 && first[1] === 0x03)
    return 'the caller speaks TLS, and this port does not';
  return /^[A-Z]+ \S+ HTTP\//.test(first.toString('latin1', 0, 256))
    ? 'the caller speaks HTTP, and this port is for nodes'
    : null;
}

/**
 * Why a caller's TLS handshake has failed. Null if it has only hung up or kept silent, as probes of a port do.
 *
 * @param error of the server's event `tlsClientError`
 */
export function handshakeFault(error: Error): string | null {
  if (!error.message.includes('SSL routines')) return null;
  const reason = tlsFault(error);
  if (lacksTls.test(reason)) return 'the caller does not speak TLS, and this port needs it';
  if (reason.includes('did not return a certificate')) return 'the caller has no certificate';
  if (/alert.* (certificate|unknown ca)/.test(reason)) {
    return `the caller does not accept the certificate of this port (${reason})`;
  }
  return `the TLS handshake has failed: ${reason}`;
}
