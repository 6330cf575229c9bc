/** Says in plain words why a connection has failed. The errors of the system and of OpenSSL often do not. */

import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { messageOf } from '../../common/message-of.ts';
import { FrameFault } from './frames.ts';

export type ConnectionFaultCode =
  | 'portClosed'
  | 'nameNotFound'
  | 'unreachable'
  | 'silent'
  | 'hungUp'
  | 'tlsHungUp'
  | 'otherProtocol'
  | 'portLacksTls'
  | 'callerLacksTls'
  | 'noCertificate'
  | 'distrusted'
  | 'handshake';

/** A connection has failed, although neither node has refused the other. */
export class ConnectionFault extends Error {
  readonly fault: ConnectionFaultCode;

  constructor(fault: ConnectionFaultCode, message: string) {
    super(message);
    this.fault = fault;
  }
}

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
export function callFault(socket: Socket, error: NodeJS.ErrnoException | null): Error {
  if (error === null) return hungUp(socket);
  if (error instanceof FrameFault) {
    return new ConnectionFault('otherProtocol', 'a program with another protocol answers there');
  }
  const told = messageOf(error);
  switch (error.code) {
    case undefined:
      return error;
    case 'ECONNREFUSED':
    case 'ENOENT':
      return new ConnectionFault('portClosed', `the connection was refused (${told})`);
    case 'ENOTFOUND':
    case 'EAI_AGAIN':
      return new ConnectionFault('nameNotFound', `the host name was not found (${told})`);
    case 'EHOSTUNREACH':
    case 'ENETUNREACH':
      return new ConnectionFault('unreachable', `there is no route to the host (${told})`);
    case 'ETIMEDOUT':
      return new ConnectionFault('unreachable', `the attempt to connect timed out (${told})`);
    case 'ECONNRESET':
    case 'EPIPE':
      return hungUp(socket);
  }
  // With `rejectUnauthorized: false`, a connection goes on after a check has failed.
  if (socket instanceof TLSSocket && error.code === String(socket.authorizationError)) {
    return new Error(`its certificate ${certificateFault(socket, 'serverAuth')}`);
  }
  if (!told.includes('SSL routines')) return error;
  if (lacksTls.test(told))
    return new ConnectionFault('portLacksTls', 'the port does not speak TLS');
  return failedHandshake(tlsFault(error));
}

const hungUp = (socket: Socket): ConnectionFault =>
  socket instanceof TLSSocket
    ? new ConnectionFault('tlsHungUp', 'the TLS connection was closed without an answer')
    : new ConnectionFault(
        'hungUp',
        'the connection was closed without an answer, as by a port that needs TLS',
      );

const failedHandshake = (reason: string): ConnectionFault =>
  new ConnectionFault('handshake', `the TLS handshake has failed: ${reason}`);

/** The error for a node that has not answered within this time. */
export const timeoutOf = (socket: Socket, ms: number): Error =>
  socket.connecting
    ? new ConnectionFault('unreachable', `the attempt to connect timed out after ${ms} ms`)
    : new ConnectionFault(
        'silent',
        `the port accepts connections, but is silent: no answer for ${ms} ms`,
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
export function handshakeFault(error: Error): ConnectionFault | null {
  if (!error.message.includes('SSL routines')) return null;
  const reason = tlsFault(error);
  if (lacksTls.test(reason)) {
    return new ConnectionFault(
      'callerLacksTls',
      'the caller does not speak TLS, and this port needs it',
    );
  }
  if (reason.includes('did not return a certificate')) {
    return new ConnectionFault('noCertificate', 'the caller has no certificate');
  }
  if (/alert.* (certificate|unknown ca)/.test(reason)) {
    return new ConnectionFault(
      'distrusted',
      `the caller does not accept the certificate of this port (${reason})`,
    );
  }
  return failedHandshake(reason);
}
