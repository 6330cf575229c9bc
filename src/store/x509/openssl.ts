/** Builds the TLS options for OpenSSL, which performs the handshake. Leaves out input that only Go would accept. */

import type { Certificate } from './certificate.ts';
import type { Chain } from './verify.ts';

/**
 * Adds a security level to a cipher list, so that OpenSSL allows 1024-bit RSA keys, as Go does. Node.js's default
 * level refuses them. A list with only TLS 1.3 suites (`TLS_*`) cannot have a level, and is left unchanged.
 */
export const withSecurityLevel = (ciphers: string): string =>
  ciphers.split(':').every((name) => name.startsWith('TLS_')) ? ciphers : `${ciphers}:@SECLEVEL=1`;

/** Formats a certificate chain for the `cert` option of node:tls. */
export const certOption = ([leaf, ...rest]: Chain): string =>
  [leaf, ...rest.filter(canBeSent)].map(({ x509 }) => x509).join('');

/**
 * Builds the `cert` option for outbound connections so that, as in etcd, only the configured certificates are sent.
 * Given a single certificate, OpenSSL appends its issuers from `ca`, and a server rejects the connection if an issuer's
 * serial number happens to be in its CRL. Node.js cannot disable this, so the single certificate is listed twice.
 */
export function exactCertOption(chain: Chain, caCertificates: readonly Certificate[]): string {
  const [{ x509 }, ...rest] = chain;
  const wouldBeCompleted =
    !rest.some(canBeSent) &&
    !x509.checkIssued(x509) &&
    caCertificates.some((it) => x509.checkIssued(it.x509));
  return wouldBeCompleted ? String(x509).repeat(2) : certOption(chain);
}

/**
 * Builds the `ca` option of node:tls. OpenSSL uses these CAs to verify peers, to tell clients which issuers it accepts,
 * and to complete its own certificate chain.
 */
export const caOption = (caCertificates: readonly Certificate[]): string[] =>
  withoutCycles(caCertificates.filter(canBeSent)).map(({ x509 }) => String(x509));

/**
 * Whether OpenSSL can send a CA certificate. The handshake fails if the certificate has a weak key or signature.
 * Omitting such a certificate is harmless, because a peer would accept it only if the peer already trusts that CA.
 */
export const canBeSent = ({ key, signatureFault, isSelfIssued }: Certificate): boolean =>
  (key.kind !== 'RSA' || key.fault === null) &&
  (isSelfIssued || !/SHA-1|MD5/.test(signatureFault ?? ''));

/** Removes cycles of cross-signed CAs, which Node.js would follow until it runs out of memory. */
function withoutCycles(caCertificates: readonly Certificate[]): Certificate[] {
  const issuersOf = ({ x509 }: Certificate): Certificate[] =>
    x509.checkIssued(x509) ? [] : caCertificates.filter((it) => x509.checkIssued(it.x509));
  return caCertificates.filter((ca) => {
    const above = new Set(issuersOf(ca));
    for (const issuer of above) for (const next of issuersOf(issuer)) above.add(next);
    return !above.has(ca);
  });
}
