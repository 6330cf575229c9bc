/** Opens TLS connections. Server certificates are verified by the same rules that members apply to each other. */

import { isIP } from 'node:net';
import {
  checkServerIdentity,
  connect,
  type DetailedPeerCertificate,
  type TLSSocket,
} from 'node:tls';
import { lookup } from '../../common/host-names.ts';
import type { SocketAddress } from '../../common/socket-address.ts';
import { timeOfDayMs } from '../../common/time-of-day.ts';
import { connectWithoutRejecting } from '../../common/tls-connect.ts';
import {
  type Certificate,
  type Chain,
  isSameCa,
  opensslFailure,
  parseAndCheck,
  pathOf,
  peerChains,
  quotedSubjectOf,
  type Verdict,
  type VerifyFailure,
  verifyServer,
} from '../x509/index.ts';
import type { Tls } from './tls-options.ts';

/** The server's certificate failed verification. */
export class UntrustedServerError extends Error {}

/**
 * Connects with TLS. If the server's certificate fails verification, the socket is destroyed before other listeners
 * receive `secureConnect`.
 */
export function connectSecurely(address: SocketAddress, tls: Tls): TLSSocket {
  const { caCertificates } = tls;
  const { servername = address.host } = tls.options;
  const host = servername || address.host;
  const options = {
    lookup,
    ...tls.options,
    ...address,
    // RFC 6066 forbids an IP address or a final dot in SNI, and Go's servers refuse the dot.
    servername: isIP(servername) === 0 ? servername.replace(/\.$/, '') : '',
    ALPNProtocols: ['h2'],
  };
  const { rejectUnauthorized = process.env['NODE_TLS_REJECT_UNAUTHORIZED'] !== '0' } = options;
  if (rejectUnauthorized === false) return connect(options);
  if (caCertificates === null) {
    return connect({
      ...options,
      checkServerIdentity: (_, leaf) => verifyAfterNode(leaf as DetailedPeerCertificate, host, tls),
    });
  }
  const socket = connectWithoutRejecting(options);
  return socket.once('secureConnect', () => {
    const error = verifyAgainstCa(socket, caCertificates.usable, host, tls);
    if (error) socket.destroy(error);
  });
}

/** Verifies the server's certificate chain against the `ca` option. The chain must also pass OpenSSL's verification. */
function verifyAgainstCa(
  socket: TLSSocket,
  caCertificates: readonly Certificate[],
  host: string,
  tls: Tls,
): Error | undefined {
  let path: readonly Certificate[] = [];
  const fault = peerChains.failureOf(socket, (presented) => {
    const verdict = checkServerChain(presented, caCertificates, host, tls);
    path = verdict.path;
    const fault = trustSettingsFailure(verdict, tls) ?? verdict.fault;
    if (fault !== null) return fault;
    return opensslFailure(socket, {
      presented,
      path: verdict.path,
      caCertificates,
      purpose: 'serverAuth',
      nowMs: timeOfDayMs(),
      hasCustomContext: tls.hasCustomContext,
    });
  });
  if (fault !== null) return toUntrustedError(fault, tls);
  return tls.options.checkServerIdentity?.(host, toLinkedChain(path));
}

/**
 * Applies etcd's rules to a certificate chain that Node.js has already verified. Used when the `ca` option is not set,
 * because only Node.js can then find the root CA.
 */
function verifyAfterNode(leaf: DetailedPeerCertificate, host: string, tls: Tls): Error | undefined {
  const fault = parseAndCheck(
    pathOf(leaf),
    (path) => checkServerChain(path, path.slice(-1), host, tls).fault,
  );
  if (fault !== null) return toUntrustedError(fault, tls);
  return (tls.options.checkServerIdentity ?? checkServerIdentity)(host, leaf);
}

/** Verifies the server's certificate chain. Skips the host name check if a custom `checkServerIdentity` is set. */
function checkServerChain(
  presented: Chain,
  caCertificates: readonly Certificate[],
  host: string,
  { options, revoked, crlWarnings }: Tls,
): Verdict {
  const trust = { caCertificates, revoked, nowMs: timeOfDayMs() };
  const [leaf, ...rest] = presented;
  const verdict = options.checkServerIdentity
    ? verifyServer([withCommonNames(leaf), ...rest], trust, null)
    : verifyServer(presented, trust, host);
  if (verdict.fault === null) crlWarnings.check(verdict.path, trust.nowMs);
  return verdict;
}

/**
 * Returns a failure if the certificate chain depends on a CA whose trust settings exclude server authentication. That
 * CA is either part of the chain, or the missing issuer of its last certificate.
 */
function trustSettingsFailure(
  { path, fault }: Verdict,
  { caCertificates }: Tls,
): VerifyFailure | null {
  const missingIssuer = fault?.kind === 'untrusted' ? path.at(-1)?.issuer : undefined;
  const ca = caCertificates?.distrusted.find(
    (it) => it.subject === missingIssuer || path.some((link) => isSameCa(link, it)),
  );
  if (ca === undefined) return null;
  return {
    kind: 'other',
    text: `is not acceptable: the trust settings of ${quotedSubjectOf(ca.x509)} exclude serverAuth`,
  };
}

function toUntrustedError({ kind, text }: VerifyFailure, tls: Tls): UntrustedServerError {
  return new UntrustedServerError(
    kind === 'untrusted' ? unknownIssuerMessage(tls) : `the certificate of the server ${text}`,
  );
}

export function unknownIssuerMessage({ caCertificates, names }: Tls): string {
  const [fault] = caCertificates?.parseErrors ?? [];
  const text = `the certificate of the server was not issued by a CA in ${names.ca}`;
  return fault === undefined ? text : `${text} (${fault})`;
}

/**
 * If a certificate has no DNS names, treats its common names that look like host names as DNS names. A custom
 * `checkServerIdentity` may match the host against a common name, as Node.js does, so name constraints must cover those
 * names too, as they do in OpenSSL.
 */
function withCommonNames(leaf: Certificate): Certificate {
  if (leaf.names.hosts.length > 0) return leaf;
  const hosts = leaf.commonNames.filter((name) => /^\S+\.\S+$/.test(name) && isIP(name) === 0);
  return { ...leaf, names: { ...leaf.names, hosts } };
}

/**
 * Converts a certificate chain to the linked form that `checkServerIdentity` expects: each certificate points to its
 * issuer, and the last one points to itself.
 */
function toLinkedChain(path: readonly Certificate[]): DetailedPeerCertificate {
  const all = path.map(({ x509 }) => x509.toLegacyObject());
  for (const [at, one] of all.entries())
    Object.assign(one, { issuerCertificate: all[at + 1] ?? one });
  return all[0] as DetailedPeerCertificate;
}
