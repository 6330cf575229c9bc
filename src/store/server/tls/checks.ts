/** What the other side's certificate must fulfil. */

import { remoteHostOf } from '../../../common/socket-address.ts';
import { timeOfDayMs } from '../../../common/time-of-day.ts';
import type { Verifier } from '../../../transport/index.ts';
import {
  type Certificate,
  type Chain,
  hostsOf,
  isFor,
  isSame,
  missing,
  type Purpose,
  quoted,
  shownChains,
  verify,
} from '../../x509/index.ts';
import { mayCallFrom } from './caller-address.ts';
import type { RevocationList } from './revocations.ts';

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

export function verifierOf(
  authorities: readonly Certificate[],
  list: RevocationList | null,
  rules: Rules,
): Verifier {
  const faultOf = (shown: Chain, purpose: Purpose): string | null =>
    verify(shown, { authorities, purpose, nowMs: timeOfDayMs() }).fault?.text ??
    (list && revocationFault(shown, list)) ??
    nameFault(shown[0], rules);
  return {
    async ofCaller(socket) {
      let own: Certificate | undefined;
      const fault = shownChains.faultOf(socket, (shown) => {
        [own] = shown;
        return faultOf(shown, 'clientAuth');
      });
      if (fault === missing) return 'the caller has no certificate';
      if (fault !== null || own === undefined) return `the certificate of the caller ${fault}`;
      const address = rules.checksCallerAddress ? remoteHostOf(socket) : undefined;
      if (address === undefined || (await mayCallFrom(own.names, address))) return null;
      return `the certificate of the caller is not for the address ${address}, but for ${hostsOf(own)}`;
    },
    ofCalled(socket, host) {
      const fault = shownChains.faultOf(socket, ([own, ...rest]) => {
        // OpenSSL adds the trusted authority to a member's chain. Its serial number is not from the list's issuer.
        const below = rest.filter((it) => !authorities.some((other) => isSame(it, other)));
        const fits = !rules.checksCalledHost || isFor(own.names, host);
        return (
          faultOf([own, ...below], 'serverAuth') ??
          (fits ? null : `is not for the host ${host}, but for ${hostsOf(own)}`)
        );
      });
      return fault === null ? null : `its certificate ${fault}`;
    },
  };
}

export function nameFault(own: Certificate, { commonNames, hosts }: Rules): string | null {
  if (commonNames.length > 0 && !commonNames.includes(own.commonName)) {
    return `has a common name that is not allowed: ${quoted(own.commonName)}`;
  }
  if (hosts.length === 0 || hosts.some((host) => isFor(own.names, host))) return null;
  return `is for no host that is allowed, but for ${hostsOf(own)}`;
}

/** As in etcd, each certificate that was shown counts, even one that is not needed. */
export function revocationFault(shown: Chain, { serials }: RevocationList): string | null {
  if (serials instanceof Error) return 'is refused, because the revocation list cannot be used';
  const revoked = shown.find(({ serial }) => serials.has(serial));
  return revoked ? `is revoked (serial number ${revoked.serial})` : null;
}
