/** Verifies the certificate of a client or peer. */

import { noCertificateError, type Verifier } from '../../../cluster/transport/index.ts';
import { ConnectionError, type ConnectionErrorCode } from '../../../common/connection-error.ts';
import { remoteHostOf } from '../../../common/socket-address.ts';
import { timeOfDayMs } from '../../../common/time-of-day.ts';
import {
  type Certificate,
  type Chain,
  hostsOf,
  matchesHost,
  opensslFailure,
  peerChains,
  quoted,
  type Trust,
  type VerifiedChain,
  type VerifyFailure,
  verifyClient,
  verifyServer,
} from '../../x509/index.ts';
import type { RevocationList } from './revocations.ts';
import { mayConnectFrom } from './source-address.ts';

export interface VerifyRules {
  /** If not empty, the certificate must have one of these common names. */
  readonly commonNames: readonly string[];
  /** If not empty, the certificate must be valid for one of these hosts. */
  readonly hosts: readonly string[];
  /** Whether a server's certificate must match the host that this member dialled. */
  readonly checksServerHost: boolean;
  /** A further name that a server's certificate must have. */
  readonly serverDomain?: string;
  /** Whether a client's certificate must match its source address. */
  readonly checksClientAddress: boolean;
}

const codes: Record<VerifyFailure['kind'], ConnectionErrorCode> = {
  missing: 'noCertificate',
  untrusted: 'unknownCa',
  expired: 'expired',
  notValidYet: 'notValidYet',
  purpose: 'purpose',
  revoked: 'revoked',
  list: 'revocationList',
  host: 'hostMismatch',
  allowedHost: 'allowedHost',
  name: 'commonName',
  other: 'unacceptable',
};

const rejectionOf = (subject: string, { kind, text }: VerifyFailure): Error =>
  new ConnectionError(codes[kind], `${subject} ${text}`);

export function verifierOf(
  caCertificates: readonly Certificate[],
  list: RevocationList | null,
  rules: VerifyRules,
): Verifier {
  const trust = (): Trust => ({
    caCertificates,
    revoked: list?.serials ?? null,
    nowMs: timeOfDayMs(),
  });
  return {
    async ofCaller(socket) {
      let verified: VerifiedChain | undefined;
      const check = (presented: Chain): VerifyFailure | null => {
        const current = trust();
        const { path, fault } = verifyClient(presented, current);
        verified = { ...current, purpose: 'clientAuth', presented, path };
        return fault ?? nameFailure(presented[0], rules);
      };
      // Read the socket's properties before the first `await`.
      let fault = peerChains.failureOf(socket, check);
      const address = rules.checksClientAddress ? remoteHostOf(socket) : undefined;
      const checkedSerials = list?.serials;
      await list?.refresh();
      if (verified !== undefined) {
        if (list?.serials !== checkedSerials) fault = check(verified.presented);
        // This check must follow an `await`, because Node.js sets OpenSSL's verification result on the socket only
        // after the enclosing function has been called.
        fault ??= opensslFailure(socket, verified);
      }
      const leaf = verified?.presented[0];
      if (fault?.kind === 'missing') return noCertificateError();
      if (fault !== null) return rejectionOf('the certificate of the caller', fault);
      if (leaf === undefined) return noCertificateError();
      if (address === undefined || (await mayConnectFrom(leaf.names, address))) return null;
      return new ConnectionError(
        'clientAddress',
        `the certificate of the caller is not for the address ${address}, but for ${hostsOf(leaf)}`,
      );
    },
    ofCalled(socket, host) {
      // This check is synchronous, so a new revocation list applies only to the next connection.
      void list?.refresh();
      const expectedHost = rules.checksServerHost ? host : null;
      const fault = peerChains.failureOf(socket, (presented) => {
        const current = trust();
        const { path, fault } = verifyServer(presented, current, expectedHost);
        const verified: VerifiedChain = { ...current, purpose: 'serverAuth', presented, path };
        const { serverDomain } = rules;
        const domainFault = serverDomain
          ? verifyServer(presented, current, serverDomain).fault
          : null;
        return (
          fault ??
          domainFault ??
          nameFailure(presented[0], rules) ??
          opensslFailure(socket, verified)
        );
      });
      return fault === null ? null : rejectionOf('its certificate', fault);
    },
  };
}

export function nameFailure(
  leaf: Certificate,
  { commonNames, hosts }: VerifyRules,
): VerifyFailure | null {
  if (commonNames.length > 0 && !commonNames.includes(leaf.commonName)) {
    return {
      kind: 'name',
      text: `has a common name that is not allowed: ${quoted(leaf.commonName)}`,
    };
  }
  if (hosts.length === 0 || hosts.some((host) => matchesHost(leaf.names, host))) return null;
  return { kind: 'allowedHost', text: `is for no host that is allowed, but for ${hostsOf(leaf)}` };
}
