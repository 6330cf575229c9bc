/** What the other side's certificate must fulfil, besides coming from a trusted authority. */

import { X509Certificate } from 'node:crypto';
import type { DetailedPeerCertificate, PeerCertificate } from 'node:tls';
import { isFor, mayCallFrom } from './names.ts';
import { type RevocationList, serialOf } from './revocations.ts';

export interface Rules {
  /** If there are any, the certificate must have one of these common names. */
  readonly commonNames: readonly string[];
  /** If there are any, it must be for one of these hosts. */
  readonly hosts: readonly string[];
  /** Whether it must be for the host that this member has called. */
  readonly checksCalledHost: boolean;
  /** Whether it must be for the address from which the other side calls. */
  readonly checksCallerAddress: boolean;
}

/** As in the `tls` of a `TcpNetwork`. */
export interface Checks {
  readonly checkCaller?: (
    certificate: DetailedPeerCertificate,
    address: string | undefined,
  ) => Promise<string | null>;
  readonly checkServerIdentity?: (host: string, certificate: PeerCertificate) => Error | undefined;
}

/** @param authorities the trusted ones */
export function checksOf(
  rules: Rules,
  list: RevocationList | null,
  authorities: readonly X509Certificate[],
): Checks {
  const { commonNames, hosts, checksCalledHost, checksCallerAddress } = rules;
  const hasNames = commonNames.length + hosts.length > 0;
  if (!hasNames && list === null && !checksCalledHost && !checksCallerAddress) return {};
  const faultOf = (shown: PeerCertificate): string | null =>
    (list && revocationFault(shown, list, authorities)) ?? nameFault(shown, rules);
  return {
    async checkCaller(shown, address) {
      const fault = faultOf(shown);
      if (fault !== null || !checksCallerAddress || address === undefined) return fault;
      if (await mayCallFrom(new X509Certificate(shown.raw), address)) return null;
      return `is not for the address ${address}, but for ${hostsOf(shown)}`;
    },
    checkServerIdentity(host, shown) {
      const fits = !checksCalledHost || isFor(new X509Certificate(shown.raw), host);
      const fault = fits
        ? faultOf(shown)
        : `is not for the host ${host}, but for ${hostsOf(shown)}`;
      return fault === null ? undefined : new Error(`its certificate ${fault}`);
    },
  };
}

/** The most characters of a certificate's names in a message. */
const maxShown = 200;

const hostsOf = ({ subjectaltname = 'no host' }: PeerCertificate): string =>
  subjectaltname.slice(0, maxShown);

function nameFault(shown: PeerCertificate, { commonNames, hosts }: Rules): string | null {
  // Of several common names, Go takes the last.
  const name = [shown.subject?.CN ?? ''].flat().at(-1) ?? '';
  if (commonNames.length > 0 && !commonNames.includes(name)) {
    return `has a common name that is not allowed: ${JSON.stringify(name.slice(0, maxShown))}`;
  }
  if (hosts.length === 0) return null;
  const certificate = new X509Certificate(shown.raw);
  if (hosts.some((host) => isFor(certificate, host))) return null;
  return `is for no host that is allowed, but for ${hostsOf(shown)}`;
}

/**
 * Looks at each certificate on the way to a trusted authority. Node.js links them by their names only, so the
 * signatures are checked again: otherwise a forged certificate could hide a revoked one of the same name.
 */
function revocationFault(
  shown: PeerCertificate & { readonly issuerCertificate?: DetailedPeerCertificate },
  list: RevocationList,
  authorities: readonly X509Certificate[],
): string | null {
  const { serials } = list;
  if (serials instanceof Error) return 'is refused, because the revocation list cannot be used';
  const certificate = new X509Certificate(shown.raw);
  const serial = serialOf(certificate.serialNumber);
  if (serials.has(serial)) return `is revoked (serial number ${serial})`;
  const isSignedBy = (issuer: X509Certificate): boolean =>
    certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
  if (authorities.some((it) => it.raw.equals(shown.raw) || isSignedBy(it))) return null;
  const next = shown.issuerCertificate;
  return next !== undefined && next !== shown && isSignedBy(new X509Certificate(next.raw))
    ? revocationFault(next, list, authorities)
    : 'cannot be verified (its chain has a certificate that does not belong there)';
}
