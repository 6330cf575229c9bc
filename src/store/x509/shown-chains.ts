/**
 * Gets the certificates that the other side of a connection has shown. Node.js has two ways:
 *
 * - `getPeerX509Certificate` gives all of them. But Node.js 20 and 22, and early versions of 24 and 26, then forget
 *   all but the first, and never free their memory. Any caller could use that to fill the memory.
 * - `getPeerCertificate` follows one path, by OpenSSL's rules. It misses certificates that are out of order, or have
 *   the name of another one.
 *
 * So the first way is used until it has lost some memory. Then it is only used for a chain that the second way cannot
 * verify, and finally not at all. Valid chains that need it are kept.
 */

import type { X509Certificate } from 'node:crypto';
import type { DetailedPeerCertificate, TLSSocket } from 'node:tls';
import { messageOf } from '../../common/message-of.ts';
import { type Certificate, readCertificate, x509Of } from './certificate.ts';
import type { Chain, Fault } from './verify.ts';

/** Returns what is wrong with a chain, or null. */
type Judge = (chain: Chain) => Fault | null;

const missing: Fault = { kind: 'missing', text: 'is missing' };

const caveat =
  '. If it has intermediate authorities, this version of Node.js may have missed one: put them in order, or restart';

export class ShownChains {
  readonly #maxLostBytes: number;
  #lostBytes = 0;
  /** Valid chains that need the leaking call, by their first fingerprint. The limit on leaks bounds their number. */
  readonly #unusual = new Map<string, readonly X509Certificate[]>();

  /** @param maxLostBytes the limit on leaked memory. Chains of any kind may use the first quarter */
  constructor(maxLostBytes: number) {
    this.#maxLostBytes = maxLostBytes;
  }

  /** What `judge` says about the chain. Call it once for a socket, when its handshake ends. */
  faultOf(socket: TLSSocket, judge: Judge): Fault | null {
    if (this.#lostBytes < this.#maxLostBytes / 4) return this.#faultOfAll(socket, judge);
    const path = onePathOf(socket);
    const fault = judged(path, judge);
    if (fault === null || path[0] === undefined) return fault;
    if (judged(this.#unusual.get(path[0].fingerprint256) ?? [], judge) === null) return null;
    if (this.#lostBytes >= this.#maxLostBytes) return { ...fault, text: `${fault.text}${caveat}` };
    return this.#faultOfAll(socket, judge);
  }

  #faultOfAll(socket: TLSSocket, judge: Judge): Fault | null {
    const all: X509Certificate[] = [];
    for (let it = socket.getPeerX509Certificate(); it; it = it.issuerCertificate) all.push(it);
    const fault = judged(all, judge);
    const [own, ...rest] = all;
    const isLost = rest.length > 0 && !socket.getPeerX509Certificate()?.issuerCertificate;
    if (own === undefined || !isLost) return fault;
    // An estimate of OpenSSL's structures.
    for (const { raw } of rest) this.#lostBytes += 4096 + 4 * raw.length;
    const isOnePath = rest.every((issuer, at) => all[at]?.checkIssued(issuer));
    if (fault === null && !isOnePath) this.#unusual.set(own.fingerprint256, all);
    return fault;
  }
}

/** One instance for the process, because the leak affects the whole process. */
export const shownChains: ShownChains = new ShownChains(32 * 2 ** 20);

/** Reading a certificate takes time, and `verify` follows no longer path. */
const maxPathLength = 21;

/** The path that Node.js has found, including the trusted authority. */
export function pathOf(own: DetailedPeerCertificate): X509Certificate[] {
  const path = new Set<DetailedPeerCertificate>();
  let next = own;
  // A root is its own issuer.
  for (; next?.raw !== undefined && !path.has(next); next = next.issuerCertificate) path.add(next);
  return [...path].slice(0, maxPathLength).map(({ raw }) => x509Of(raw));
}

/** Node.js adds the trusted root, whose serial number must not be looked up in a revocation list. */
const onePathOf = (socket: TLSSocket): X509Certificate[] =>
  pathOf(socket.getPeerCertificate(true)).filter((it, at) => at === 0 || !it.checkIssued(it));

/** What `judge` says about these certificates, if Go can read them. */
export function judged(shown: readonly X509Certificate[], judge: Judge): Fault | null {
  try {
    const [own, ...rest]: Certificate[] = shown.map(readCertificate);
    return own === undefined ? missing : judge([own, ...rest]);
  } catch (error) {
    return { kind: 'other', text: `is not acceptable: ${messageOf(error)}` };
  }
}
