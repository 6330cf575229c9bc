/** Options for OpenSSL, which does the handshake. It fails on some input that Go accepts. */

import type { Certificate } from './certificate.ts';
import type { Chain } from './verify.ts';

/**
 * Sets OpenSSL's security level to allow RSA with 1024 bits, as Go does. The default depends on the version of Node.js.
 * The level is valid only in a list with suites of TLS 1.2, whose names do not begin with TLS.
 */
export const withSecurityLevel = (ciphers: string): string =>
  ciphers.split(':').every((name) => name.startsWith('TLS_')) ? ciphers : `${ciphers}:@SECLEVEL=1`;

/** The option `cert` of node:tls. */
export const certOption = ([leaf, ...rest]: Chain): string =>
  [leaf, ...rest.filter(canBeSent)].map(({ x509 }) => x509).join('');

/**
 * The option `cert` for outbound connections, which send no other certificates than these, as in etcd. OpenSSL would
 * add the issuers from `ca` to a lone certificate, and a server rejects those if its CRL has an equal serial number.
 * Node.js cannot turn that off, so such a certificate is sent twice.
 */
export function exactCertOption(chain: Chain, authorities: readonly Certificate[]): string {
  const [{ x509 }, ...rest] = chain;
  const wouldBeCompleted =
    !rest.some(canBeSent) &&
    !x509.checkIssued(x509) &&
    authorities.some((it) => x509.checkIssued(it.x509));
  return wouldBeCompleted ? String(x509).repeat(2) : certOption(chain);
}

/** The option `ca`. OpenSSL verifies peers against these CAs, names them to clients, and completes chains with them. */
export const caOption = (authorities: readonly Certificate[]): string[] =>
  withoutCycles(authorities.filter(canBeSent)).map(({ x509 }) => String(x509));

/**
 * OpenSSL fails if it must send a CA with a weak key or signature. Omitting it is harmless: it is valid only
 * for peers that trust it, and they already have it.
 */
export const canBeSent = ({ key, signatureFault, isSelfIssued }: Certificate): boolean =>
  (key.kind !== 'RSA' || key.fault === null) &&
  (isSelfIssued || !/SHA-1|MD5/.test(signatureFault ?? ''));

/** Removes cycles of cross-signed CAs, which Node.js would follow until it runs out of memory. */
function withoutCycles(authorities: readonly Certificate[]): Certificate[] {
  const issuersOf = ({ x509 }: Certificate): Certificate[] =>
    x509.checkIssued(x509) ? [] : authorities.filter((it) => x509.checkIssued(it.x509));
  return authorities.filter((ca) => {
    const above = new Set(issuersOf(ca));
    for (const issuer of above) for (const next of issuersOf(issuer)) above.add(next);
    return !above.has(ca);
  });
}
