/** Opens TLS connections, and verifies their servers by the same rules as members do. */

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
import { connectUnenforced } from '../../common/tls-connect.ts';
import {
  type Certificate,
  type Chain,
  isSameCa,
  opensslFault,
  parseAndCheck,
  pathOf,
  peerChains,
  titleOf,
  type Verdict,
  type VerifyFailure,
  verifyServer,
} from '../x509/index.ts';
import type { Tls } from './tls-options.ts';

/** The server's certificate failed verification. */
export class UntrustedServerError extends Error {}

/** Connects with TLS. If the server is refused, the socket is destroyed before other listeners get `secureConnect`. */
export function connectSecurely(address: SocketAddress, tls: Tls): TLSSocket {
  const { authorities } = tls;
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
  if (authorities === null) {
    return connect({
      ...options,
      checkServerIdentity: (_, leaf) => verifyAfterNode(leaf as DetailedPeerCertificate, host, tls),
    });
  }
  const socket = connectUnenforced(options);
  return socket.once('secureConnect', () => {
    const error = verifyAgainstCa(socket, authorities.usable, host, tls);
    if (error) socket.destroy(error);
  });
}

/** Verifies a server against `ca`. OpenSSL must accept it too. */
function verifyAgainstCa(
  socket: TLSSocket,
  authorities: readonly Certificate[],
  host: string,
  tls: Tls,
): Error | undefined {
  let path: readonly Certificate[] = [];
  const fault = peerChains.faultOf(socket, (presented) => {
    const verdict = checkServerChain(presented, authorities, host, tls);
    path = verdict.path;
    const fault = trustSettingsFault(verdict, tls) ?? verdict.fault;
    if (fault !== null) return fault;
    return opensslFault(socket, {
      presented,
      path: verdict.path,
      authorities,
      purpose: 'serverAuth',
      nowMs: timeOfDayMs(),
      hasCustomContext: tls.hasCustomContext,
    });
  });
  if (fault !== null) return toUntrustedError(fault, tls);
  return tls.options.checkServerIdentity?.(host, linked(path));
}

/** Verifies a server that Node.js has accepted. Without `ca`, only Node.js can find the CA. */
function verifyAfterNode(leaf: DetailedPeerCertificate, host: string, tls: Tls): Error | undefined {
  const fault = parseAndCheck(
    pathOf(leaf),
    (path) => checkServerChain(path, path.slice(-1), host, tls).fault,
  );
  if (fault !== null) return toUntrustedError(fault, tls);
  return (tls.options.checkServerIdentity ?? checkServerIdentity)(host, leaf);
}

/** A program's own `checkServerIdentity` replaces the check of the host name. */
function checkServerChain(
  presented: Chain,
  authorities: readonly Certificate[],
  host: string,
  { options, revoked, crlWarnings }: Tls,
): Verdict {
  const trust = { authorities, revoked, nowMs: timeOfDayMs() };
  const [leaf, ...rest] = presented;
  const verdict = options.checkServerIdentity
    ? verifyServer([withCommonNames(leaf), ...rest], trust, null)
    : verifyServer(presented, trust, host);
  if (verdict.fault === null) crlWarnings.check(verdict.path, trust.nowMs);
  return verdict;
}

/** Rejects a path through a distrusted CA, and names that CA if a failed path ends just below it. */
function trustSettingsFault({ path, fault }: Verdict, { authorities }: Tls): VerifyFailure | null {
  const missingIssuer = fault?.kind === 'untrusted' ? path.at(-1)?.issuer : undefined;
  const ca = authorities?.distrusted.find(
    (it) => it.subject === missingIssuer || path.some((link) => isSameCa(link, it)),
  );
  if (ca === undefined) return null;
  return {
    kind: 'other',
    text: `is not acceptable: the trust settings of ${titleOf(ca.x509)} exclude serverAuth`,
  };
}

function toUntrustedError({ kind, text }: VerifyFailure, tls: Tls): UntrustedServerError {
  return new UntrustedServerError(
    kind === 'untrusted' ? unknownIssuer(tls) : `the certificate of the server ${text}`,
  );
}

export function unknownIssuer({ authorities, names }: Tls): string {
  const [fault] = authorities?.faults ?? [];
  const text = `the certificate of the server was not issued by a CA in ${names.ca}`;
  return fault === undefined ? text : `${text} (${fault})`;
}

/**
 * A program's own check may take a common name for a host, as that of Node.js does. So name constraints must cover
 * each common name that looks like one, as they do in OpenSSL.
 */
function withCommonNames(leaf: Certificate): Certificate {
  if (leaf.names.hosts.length > 0) return leaf;
  const hosts = leaf.commonNames.filter((name) => /^\S+\.\S+$/.test(name) && isIP(name) === 0);
  return { ...leaf, names: { ...leaf.names, hosts } };
}

/** Links a path as Node.js does for `checkServerIdentity`: each certificate to its issuer, and the last to itself. */
function linked(path: readonly Certificate[]): DetailedPeerCertificate {
  const all = path.map(({ x509 }) => x509.toLegacyObject());
  for (const [at, one] of all.entries())
    Object.assign(one, { issuerCertificate: all[at + 1] ?? one });
  return all[0] as DetailedPeerCertificate;
}
