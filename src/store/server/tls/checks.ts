/** Verifies the certificate of a client or peer. Released peers parse these messages: see net/fault-codes.ts. */

import { remoteHostOf } from '../../../common/socket-address.ts';
import { timeOfDayMs } from '../../../common/time-of-day.ts';
import type { Verifier } from '../../../transport/index.ts';
import {
  type Certificate,
  type Chain,
  type Fault,
  hostsOf,
  isFor,
  judgeCaller,
  judgeServer,
  opensslFault,
  quoted,
  shownChains,
  type Trust,
  type Verified,
} from '../../x509/index.ts';
import { mayCallFrom } from './caller-address.ts';
import type { RevocationList } from './revocations.ts';

export interface Rules {
  /** If not empty, the certificate must have one of these common names. */
  readonly commonNames: readonly string[];
  /** If not empty, the certificate must be valid for one of these hosts. */
  readonly hosts: readonly string[];
  /** Whether a server's certificate must match the host that this member dialled. */
  readonly checksCalledHost: boolean;
  /** Whether a client's certificate must match its source address. */
  readonly checksCallerAddress: boolean;
}

export function verifierOf(
  authorities: readonly Certificate[],
  list: RevocationList | null,
  rules: Rules,
): Verifier {
  const trust = (): Trust => ({
    authorities,
    revoked: list?.serials ?? null,
    nowMs: timeOfDayMs(),
  });
  return {
    async ofCaller(socket) {
      let verified: Verified | undefined;
      const judge = (shown: Chain): Fault | null => {
        const current = trust();
        const { path, fault } = judgeCaller(shown, current);
        verified = { ...current, purpose: 'clientAuth', shown, path };
        return fault ?? nameFault(shown[0], rules);
      };
      // Read the socket's properties before the first `await`.
      let fault = shownChains.faultOf(socket, judge);
      const address = rules.checksCallerAddress ? remoteHostOf(socket) : undefined;
      const judgedBy = list?.serials;
      await list?.refresh();
      if (verified !== undefined) {
        if (list?.serials !== judgedBy) fault = judge(verified.shown);
        // Node.js sets OpenSSL's verdict after this call has begun, so this must follow an `await`.
        fault ??= opensslFault(socket, verified);
      }
      const own = verified?.shown[0];
      if (fault?.kind === 'missing') return 'the caller has no certificate';
      if (fault !== null || own === undefined)
        return `the certificate of the caller ${fault?.text}`;
      if (address === undefined || (await mayCallFrom(own.names, address))) return null;
      return `the certificate of the caller is not for the address ${address}, but for ${hostsOf(own)}`;
    },
    ofCalled(socket, host) {
      // This check is synchronous, so a new revocation list applies only to the next attempt.
      void list?.refresh();
      const called = rules.checksCalledHost ? host : null;
      const fault = shownChains.faultOf(socket, (shown) => {
        const current = trust();
        const { path, fault } = judgeServer(shown, current, called);
        const verified: Verified = { ...current, purpose: 'serverAuth', shown, path };
        return fault ?? nameFault(shown[0], rules) ?? opensslFault(socket, verified);
      });
      return fault === null ? null : `its certificate ${fault.text}`;
    },
  };
}

export function nameFault(own: Certificate, { commonNames, hosts }: Rules): Fault | null {
  if (commonNames.length > 0 && !commonNames.includes(own.commonName)) {
    return {
      kind: 'name',
      text: `has a common name that is not allowed: ${quoted(own.commonName)}`,
    };
  }
  if (hosts.length === 0 || hosts.some((host) => isFor(own.names, host))) return null;
  return { kind: 'host', text: `is for no host that is allowed, but for ${hostsOf(own)}` };
}
