/**
 * Requires that OpenSSL also accepts a certificate chain, so that a bug in `verify` alone cannot let an attacker in.
 *
 * OpenSSL rejects some chains that etcd accepts. This module makes exceptions for those, which docs/store/security.md
 * lists. Node.js reports only OpenSSL's last error, so a harmless error may mask an unknown CA. Whenever an exception
 * applies, each certificate in the chain is therefore checked again, independently of `verify`.
 */

import type { TLSSocket } from 'node:tls';
import { type Certificate, isSame } from './certificate.ts';
import { canBeSent } from './openssl.ts';
import { allows, type Chain, type VerifyFailure, type VerifyOptions } from './verify.ts';

/** A chain that `verify` has accepted. */
export interface VerifiedChain extends VerifyOptions {
  /** The certificates that the peer has sent. */
  readonly presented: Chain;
  /** The certificate chain from the leaf to a trusted CA, as built by `verify`. */
  readonly path: Chain;
  /** Whether the handshake used a program's own `secureContext`, which may lack the CAs. */
  readonly hasCustomContext?: boolean;
}

/**
 * Returns a failure if OpenSSL rejected the peer's certificate, unless the rejection is due to a known difference
 * between OpenSSL's rules and etcd's.
 */
export function opensslFailure(socket: TLSSocket, verified: VerifiedChain): VerifyFailure | null {
  if (socket.authorized) return null;
  const code = String(socket.authorizationError);
  if (isException(code, verified) && isTrustedPath(verified)) return null;
  return { kind: 'other', text: `is rejected by OpenSSL (${code})` };
}

function isException(code: string, verified: VerifiedChain): boolean {
  // Tolerate any error code if OpenSSL may have built a different certificate chain than `verify` did.
  if (verified.hasCustomContext || mayMissPath(verified)) return true;
  const { path } = verified;
  switch (code) {
    // OpenSSL reports this if the chain ends at a trusted intermediate CA. An unknown CA causes other error codes.
    case 'UNABLE_TO_GET_ISSUER_CERT':
    // Unlike Go, OpenSSL enforces key usage and nsCertType, and ignores anyExtendedKeyUsage.
    case 'INVALID_PURPOSE':
    // Unlike Go, OpenSSL rejects a validity date that lacks seconds or has a time zone offset.
    case 'ERROR_IN_CERT_NOT_BEFORE_FIELD':
    case 'ERROR_IN_CERT_NOT_AFTER_FIELD':
      return true;
    // Node.js has no specific codes for OpenSSL's errors about constraint violations and short keys.
    case 'UNSPECIFIED':
      return hasStricterConstraints(path) || path.some(hasShortKey);
    default:
      return false;
  }
}

/**
 * Whether OpenSSL may fail to find the certificate chain that `verify` found. OpenSSL takes the first matching issuer,
 * does not backtrack, and directly trusts a leaf certificate only if it is self-signed.
 */
function mayMissPath({ path, presented, caCertificates }: VerifiedChain): boolean {
  if (path.length === 1) return true;
  const candidates = [...presented, ...caCertificates];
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
  // If a certificate has no DNS names, OpenSSL treats a common name that contains a dot as a host name, and rejects a
  // common name that contains a NUL.
  const hasHostInSubject = names.hosts.length === 0 && commonNames.some((it) => /[.\0]/.test(it));
  const hasEmailInSubject = path.some(({ x509 }) => /^emailAddress=/m.test(x509.subject));
  return path.some(({ nameConstraints, hasDelegation }) => {
    if (hasDelegation) return true;
    if (nameConstraints === null) return false;
    return !nameConstraints.isSimple || hasHostInSubject || hasEmailInSubject;
  });
}

/**
 * Whether an RSA key may be too short for OpenSSL, whose security level cannot always be lowered: see
 * `withSecurityLevel`.
 */
const hasShortKey = ({ key }: Certificate): boolean => key.kind === 'RSA' && key.bits < 2048;

/** Checks, independently of `verify`, that the chain leads from the peer's certificate to a trusted certificate. */
function isTrustedPath({
  path,
  presented,
  caCertificates,
  purpose,
  nowMs,
}: VerifiedChain): boolean {
  if (!isSame(path[0], presented[0])) return false;
  const isTrusted = (one: Certificate): boolean => caCertificates.some((it) => isSame(it, one));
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
