/** How the settings of an embedded member differ from those of `raftwright serve`. */

import { timeOfDayMs } from '../../common/time-of-day.ts';
import type { Embedding } from '../embedded/messages.ts';
import { hasRandomPeerPort } from '../server/config/address-flags.ts';
import { FlagError } from '../server/config/flag-values.ts';
import type { MemberFlags } from '../server/config/flags.ts';
import { isSecure, isUnix } from '../server/config/urls.ts';
import { type CertificateFiles, readCertificates } from '../server/tls/certificates.ts';
import { sharedCaOf } from '../server/tls/shared-ca.ts';

/** @throws FlagError if a client could bypass authentication by acting as a member */
export function embeddedFlags(flags: MemberFlags, embedding: Embedding): MemberFlags {
  const { hasListen, rootPassword, guardsPeerPort, isTestCluster } = embedding;
  const problem = guardsPeerPort ? peerPortProblem(flags) : null;
  if (problem !== null) {
    throw new FlagError(
      `the peer port checks no password, so ${problem}. ` +
        'If only members can reach that port, set allowOpenPeerPort: true instead',
    );
  }
  return {
    ...flags,
    isForOwnClient: !hasListen,
    ...(isTestCluster && flags.peerTls && { peerTls: withoutAddressChecks(flags.peerTls) }),
    ...(rootPassword !== null && { rootPassword }),
  };
}

const allowedNameAdvice =
  "the common names of the members' certificates, as in flags: ['--peer-cert-allowed-cn=member']";

/** Describes who else could act as a member, and the remedy. Null if nobody could. */
function peerPortProblem(flags: MemberFlags): string | null {
  const { listenPeerUrls, initialCluster, peerTls, clientTls } = flags;
  // File permissions protect a Unix socket.
  const urls = [...listenPeerUrls, ...[...initialCluster.values()].flat()].filter(
    (url) => !isUnix(url),
  );
  if (urls.length === 0 || hasRandomPeerPort(flags)) return null;
  if (!urls.every(isSecure) || !peerTls?.requiresClientCert)
    return `anyone who reaches it could copy and change all data. Set the option tls, and list ${allowedNameAdvice}`;
  const { commonNames, hosts } = peerTls.rules;
  if (commonNames.length > 0 || hosts.length > 0) return null;
  return peerTls.trustsSystem || sharesCa(peerTls, clientTls)
    ? `a client with a certificate could copy and change all data. List ${allowedNameAdvice}`
    : null;
}

function sharesCa(peerTls: CertificateFiles, clientTls: CertificateFiles | null): boolean {
  if (!clientTls?.requiresClientCert) return false;
  const casOf = (files: CertificateFiles) =>
    readCertificates({ ...files, pair: null, clientPair: null, crl: null }).caCertificates;
  try {
    return sharedCaOf(casOf(peerTls), casOf(clientTls), timeOfDayMs()) !== undefined;
  } catch {
    // The member fails to start on the same file, with the error's own code.
    return false;
  }
}

/** The members of a test cluster are in one process, so their certificate need not cover loopback. */
const withoutAddressChecks = (files: CertificateFiles): CertificateFiles => ({
  ...files,
  rules: { ...files.rules, checksServerHost: false, checksClientAddress: false },
});
