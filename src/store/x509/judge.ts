/** The whole decision about the other side of a connection. Members and clients both take it here. */

import { type Certificate, isSame } from './certificate.ts';
import { isFor } from './names.ts';
import type { Revoked } from './revoked.ts';
import { type Chain, type Fault, type Verdict, verify } from './verify.ts';

export interface Trust {
  /** They need not be roots. */
  readonly authorities: readonly Certificate[];
  /** An error if the list cannot be used. Then every certificate is refused. */
  readonly revoked: Revoked | Error | null;
  /** The time of day. */
  readonly nowMs: number;
}

/** As in etcd, the list applies to each certificate that was shown, even one that is not needed, and to no other. */
export function judgeCaller(shown: Chain, trust: Trust): Verdict {
  const { path, fault } = verify(shown, { ...trust, purpose: 'clientAuth' });
  return { path, fault: fault ?? revocationFault(shown, trust.revoked) };
}

/** @param host what was called. Null if any host will do */
export function judgeServer(shown: Chain, trust: Trust, host: string | null): Verdict {
  const { path, fault } = verify(shown, { ...trust, purpose: 'serverAuth' });
  if (fault !== null) return { path, fault };
  const [own, ...issuers] = [...shown, ...path.slice(1)] as const;
  // OpenSSL shows trusted authorities, too. Their serial numbers may also stand in the list of another issuer.
  const counted = issuers.filter((it) => !isTrusted(it, trust) || isRevokedByIssuer(it, trust));
  return { path, fault: revocationFault([own, ...counted], trust.revoked) ?? hostFault(own, host) };
}

const isTrusted = (certificate: Certificate, { authorities }: Trust): boolean =>
  authorities.some((it) => isSame(it, certificate));

const isRevokedByIssuer = ({ serial, issuer }: Certificate, { revoked }: Trust): boolean =>
  !(revoked instanceof Error) && (revoked?.get(serial)?.includes(issuer) ?? false);

/** As in etcd, only serial numbers are compared. */
export function revocationFault(all: Chain, revoked: Trust['revoked']): Fault | null {
  if (revoked instanceof Error) {
    return { kind: 'list', text: 'is refused, because the revocation list cannot be used' };
  }
  const found = all.find(({ serial }) => revoked?.has(serial));
  return found ? { kind: 'revoked', text: `is revoked (serial number ${found.serial})` } : null;
}

function hostFault(own: Certificate, host: string | null): Fault | null {
  if (host === null || isFor(own.names, host)) return null;
  return { kind: 'host', text: `is not for the host ${host}, but for ${hostsOf(own)}` };
}

/** The most characters of a certificate's hosts in a message. */
const maxShown = 200;

export const hostsOf = ({ x509 }: Certificate): string =>
  x509.subjectAltName?.slice(0, maxShown) ?? 'no host (its common name does not count)';
