/**
 * Gets the certificates that the peer of a TLS connection has presented. Node.js has two APIs for this:
 *
 * - `getPeerX509Certificate` returns all of them. But Node.js 20 and 22, and early versions of 24 and 26, then leak all
 *   but the first. Any client could use that to exhaust the memory.
 * - `getPeerCertificate` follows one path, by OpenSSL's rules. It misses certificates that are out of order, or that
 *   have the same subject as another.
 *
 * The first API is used until it has leaked a quarter of a limit. After that it is used only for chains that fail with
 * the second API, and at the limit not at all. Valid chains that need it are cached.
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
  '. If it has intermediate CAs, this version of Node.js may have missed one: put them in order, or restart';

export class ShownChains {
  readonly #maxLostBytes: number;
  #lostBytes = 0;
  /** Valid chains that need the leaking call, by their first fingerprint. The limit on leaks bounds their number. */
  readonly #unusual = new Map<string, readonly X509Certificate[]>();

  /** @param maxLeakedBytes the limit on leaked memory. Chains of any kind may use the first quarter */
  constructor(maxLostBytes: number) {
    this.#maxLostBytes = maxLostBytes;
  }

  /** Checks the peer's chain with `check`. Call it once per socket, after the handshake. */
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

/** Bounds the parsing time. `verify` never follows a longer path. */
const maxPathLength = 21;

/** The path that Node.js has found, including the trusted CA. */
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

/** Parses certificates by Go's rules, and checks them with `check`. Returns the failure, or null. */
export function judged(shown: readonly X509Certificate[], judge: Judge): Fault | null {
  try {
    const [own, ...rest]: Certificate[] = shown.map(readCertificate);
    return own === undefined ? missing : judge([own, ...rest]);
  } catch (error) {
    return { kind: 'other', text: `is not acceptable: ${messageOf(error)}` };
  }
}
