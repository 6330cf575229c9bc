/**
 * Requires that OpenSSL also accepts a chain, so that a bug in `verify` alone admits nobody.
 *
 * OpenSSL rejects some chains that etcd accepts. These are the exceptions below, which docs/store/security.md lists.
 * Node.js reports only OpenSSL's last error, so a harmless one may mask an unknown CA. An exception therefore never
 * suffices: the path is checked again, link by link.
 */

import type { TLSSocket } from 'node:tls';
import { type Certificate, isSame } from './certificate.ts';
import { canBeSent } from './openssl.ts';
import { allows, type Chain, type VerifyFailure, type VerifyOptions } from './verify.ts';

/** A chain that `verify` has accepted. */
export interface Verified extends VerifyOptions {
  /** The certificates that the peer has sent. */
  readonly presented: Chain;
  /** The path that `verify` has found. */
  readonly path: Chain;
  /** Whether the handshake used a program's own `secureContext`, which may lack the CAs. */
  readonly hasCustomContext?: boolean;
}

/** Returns null if OpenSSL has accepted the peer of this socket, or an exception applies. */
export function opensslFault(socket: TLSSocket, verified: Verified): VerifyFailure | null {
  if (socket.authorized) return null;
  const code = String(socket.authorizationError);
  if (isException(code, verified) && isTrustedPath(verified)) return null;
  return { kind: 'other', text: `is rejected by OpenSSL (${code})` };
}

function isException(code: string, verified: Verified): boolean {
  // If OpenSSL may have tried a different path, it can report any error.
  if (verified.hasCustomContext || mayMissPath(verified)) return true;
  const { path } = verified;
  switch (code) {
    // The chain ends at a trusted CA that is not a root. An unknown CA has other codes.
    case 'UNABLE_TO_GET_ISSUER_CERT':
    // OpenSSL enforces key usage and nsCertType, and ignores anyExtendedKeyUsage.
    case 'INVALID_PURPOSE':
    // A date lacks seconds, or has a time zone.
    case 'ERROR_IN_CERT_NOT_BEFORE_FIELD':
    case 'ERROR_IN_CERT_NOT_AFTER_FIELD':
      return true;
    // Node.js has no codes for these errors.
    case 'UNSPECIFIED':
      return hasStricterConstraints(path) || path.some(hasShortKey);
    default:
      return false;
  }
}

/** OpenSSL takes the first issuer that fits, does not backtrack, and trusts a leaf only if it is self-signed. */
function mayMissPath({ path, presented, authorities }: Verified): boolean {
  if (path.length === 1) return true;
  const candidates = [...presented, ...authorities];
  return path.some((certificate, at) => {
    const { x509, issuer } = certificate;
    const next = path[at + 1];
    const isAmbiguous = candidates
      .filter((it) => it.subject === issuer || x509.checkIssued(it.x509))
      .some((it) => !isSame(it, next ?? certificate));
    const isUsable = next ? x509.checkIssued(next.x509) : canBeSent(certificate);
    return isAmbiguous || !isUsable;
  });
}

/** Whether OpenSSL enforces constraints that Go ignores, or interprets differently. */
function hasStricterConstraints(path: Chain): boolean {
  const [{ names, commonNames }] = path;
  // Without DNS names, OpenSSL reads a common name with a dot as a host, and fails on one with a NUL.
  const hasHostInSubject = names.hosts.length === 0 && commonNames.some((it) => /[.\0]/.test(it));
  const hasEmailInSubject = path.some(({ x509 }) => /^emailAddress=/m.test(x509.subject));
  return path.some(({ nameConstraints, hasDelegation }) => {
    if (hasDelegation) return true;
    if (nameConstraints === null) return false;
    return !nameConstraints.isSimple || hasHostInSubject || hasEmailInSubject;
  });
}

/** Some lists of cipher suites cannot lower OpenSSL's security level: see `withSecurityLevel`. */
const hasShortKey = ({ key }: Certificate): boolean => key.kind === 'RSA' && key.bits < 2048;

/** Whether the path leads from the peer's certificate to a trusted one. It relies on no decision of `verify`. */
function isTrustedPath({ path, presented, authorities, purpose, nowMs }: Verified): boolean {
  if (!isSame(path[0], presented[0])) return false;
  const isTrusted = (one: Certificate): boolean => authorities.some((it) => isSame(it, one));
  return path.every((certificate, depth) => {
    const { fromMs, toMs, signatureFault, x509 } = certificate;
    if (nowMs < fromMs || nowMs > toMs || !allows(certificate, purpose)) return false;
    const issuer = path[depth + 1];
    if (issuer === undefined) return isTrusted(certificate);
    const isCa = issuer.isCa ?? (issuer.version < 3 && isTrusted(issuer));
    if (!isCa || depth > issuer.maxPathLength) return false;
    return signatureFault === null && x509.verify(issuer.x509.publicKey);
  });
}
