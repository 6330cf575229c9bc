/** Decides whether to accept the peer of a connection, for both members and clients. */

import { type Certificate, isSame } from './certificate.ts';
import { matchesHost } from './names.ts';
import type { RevokedSerials } from './revoked.ts';
import { type Chain, type Verdict, type VerifyFailure, verify } from './verify.ts';

export interface Trust {
  /** The trusted CAs, which need not be roots. */
  readonly caCertificates: readonly Certificate[];
  /** The revoked certificates, or an error if the CRL is unusable. In that case every certificate is rejected. */
  readonly revoked: RevokedSerials | Error | null;
  /** The wall-clock time. */
  readonly nowMs: number;
}

/**
 * Verifies a client's certificate chain. As in etcd, the CRL is applied to exactly the certificates that the client
 * sent, even those that are not needed to build the chain.
 */
export function verifyClient(presented: Chain, trust: Trust): Verdict {
  const { path, fault } = verify(presented, { ...trust, purpose: 'clientAuth' });
  return { path, fault: fault ?? revocationFailure(presented, trust.revoked) };
}

/** Verifies a server. @param host the host that was dialled, or null to accept any */
export function verifyServer(presented: Chain, trust: Trust, host: string | null): Verdict {
  const { path, fault } = verify(presented, { ...trust, purpose: 'serverAuth' });
  if (fault !== null) return { path, fault };
  const [leaf, ...issuers] = [...presented, ...path.slice(1)] as const;
  // A trusted CA counts as revoked only if its own issuer has revoked it. OpenSSL servers send such CAs in their
  // chains, and a CA's serial number may coincide with one in another issuer's CRL.
  const counted = issuers.filter((it) => !isTrusted(it, trust) || isRevokedByIssuer(it, trust));
  return {
    path,
    fault: revocationFailure([leaf, ...counted], trust.revoked) ?? hostFailure(leaf, host),
  };
}

const isTrusted = (certificate: Certificate, { caCertificates }: Trust): boolean =>
  caCertificates.some((it) => isSame(it, certificate));

const isRevokedByIssuer = ({ serial, issuer }: Certificate, { revoked }: Trust): boolean =>
  !(revoked instanceof Error) && (revoked?.get(serial)?.includes(issuer) ?? false);

/**
 * Returns a failure if any of the certificates is revoked. As in etcd, only serial numbers are compared, not issuers.
 */
export function revocationFailure(all: Chain, revoked: Trust['revoked']): VerifyFailure | null {
  if (revoked instanceof Error) {
    return { kind: 'list', text: 'is refused, because the revocation list cannot be used' };
  }
  const found = all.find(({ serial }) => revoked?.has(serial));
  return found ? { kind: 'revoked', text: `is revoked (serial number ${found.serial})` } : null;
}

function hostFailure(leaf: Certificate, host: string | null): VerifyFailure | null {
  if (host === null || matchesHost(leaf.names, host)) return null;
  return { kind: 'host', text: `is not for the host ${host}, but for ${hostsOf(leaf)}` };
}

/** Error messages truncate a certificate's host list to this many characters. */
const maxShownLength = 200;

export const hostsOf = ({ x509 }: Certificate): string =>
  x509.subjectAltName?.slice(0, maxShownLength) ?? 'no host (its common name is ignored)';
