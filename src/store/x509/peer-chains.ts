/**
 * Gets the certificates that the peer of a TLS connection has presented. Node.js has two APIs for this:
 *
 * - `getPeerX509Certificate` returns all of them. But early versions of Node.js 26 then leak all
 *   but the first. Any client could use that to exhaust the memory.
 * - `getPeerCertificate` follows one path, by OpenSSL's rules. It misses certificates that are out of order, or that
 *   have the same subject as another.
 *
 * `getPeerX509Certificate` is used until it has leaked a quarter of `maxLeakedBytes`. After that, it is used only for
 * chains that fail verification with `getPeerCertificate`, and once the limit is reached, it is no longer used. Valid
 * chains that only it can read are cached.
 */

import type { X509Certificate } from 'node:crypto';
import type { DetailedPeerCertificate, TLSSocket } from 'node:tls';
import { messageOf } from '../../common/message-of.ts';
import { type Certificate, readCertificate, x509Of } from './certificate.ts';
import type { Chain, VerifyFailure } from './verify.ts';

/** Returns what is wrong with a chain, or null. */
type ChainCheck = (chain: Chain) => VerifyFailure | null;

const missing: VerifyFailure = { kind: 'missing', text: 'is missing' };

const caveat =
  '. If it has intermediate CAs, this version of Node.js may have missed one: put them in order, or restart';

export class PeerChains {
  readonly #maxLeakedBytes: number;
  #leakedBytes = 0;
  /**
   * Caches, by leaf fingerprint, the valid chains that can only be read with `getPeerX509Certificate`, which leaks
   * memory. `maxLeakedBytes` also bounds the size of this cache.
   */
  readonly #unusual = new Map<string, readonly X509Certificate[]>();

  /** @param maxLeakedBytes how much memory `getPeerX509Certificate` may leak before it is no longer called */
  constructor(maxLeakedBytes: number) {
    this.#maxLeakedBytes = maxLeakedBytes;
  }

  /** Checks the peer's chain with `check`. Call it once per socket, after the handshake. */
  failureOf(socket: TLSSocket, check: ChainCheck): VerifyFailure | null {
    if (this.#leakedBytes < this.#maxLeakedBytes / 4) return this.#checkFullChain(socket, check);
    const path = onePathOf(socket);
    const failure = parseAndCheck(path, check);
    if (failure === null || path[0] === undefined) return failure;
    if (parseAndCheck(this.#unusual.get(path[0].fingerprint256) ?? [], check) === null) return null;
    if (this.#leakedBytes >= this.#maxLeakedBytes)
      return { ...failure, text: `${failure.text}${caveat}` };
    return this.#checkFullChain(socket, check);
  }

  #checkFullChain(socket: TLSSocket, check: ChainCheck): VerifyFailure | null {
    const all: X509Certificate[] = [];
    for (let it = socket.getPeerX509Certificate(); it; it = it.issuerCertificate) all.push(it);
    const failure = parseAndCheck(all, check);
    const [leaf, ...rest] = all;
    const hasLeaked = rest.length > 0 && !socket.getPeerX509Certificate()?.issuerCertificate;
    if (leaf === undefined || !hasLeaked) return failure;
    // Estimate the size of the OpenSSL structures that were leaked for each certificate.
    for (const { raw } of rest) this.#leakedBytes += 4096 + 4 * raw.length;
    const isOnePath = rest.every((issuer, at) => all[at]?.checkIssued(issuer));
    if (failure === null && !isOnePath) this.#unusual.set(leaf.fingerprint256, all);
    return failure;
  }
}

/** A single shared instance, because the limit on the memory that Node.js leaks applies to the whole process. */
export const peerChains: PeerChains = new PeerChains(32 * 2 ** 20);

/** The maximum chain length to parse, which bounds the parsing time. `verify` never builds a longer chain. */
const maxPathLength = 21;

/** Returns the certificate chain that Node.js has built for `leaf`, including the trusted CA. */
export function pathOf(leaf: DetailedPeerCertificate): X509Certificate[] {
  const path = new Set<DetailedPeerCertificate>();
  let next = leaf;
  // Stop at the first repeated certificate, because a root CA is its own issuer.
  for (; next?.raw !== undefined && !path.has(next); next = next.issuerCertificate) path.add(next);
  return [...path].slice(0, maxPathLength).map(({ raw }) => x509Of(raw));
}

/** Returns the peer's chain without the root CA that Node.js appends, which must not be checked against the CRL. */
const onePathOf = (socket: TLSSocket): X509Certificate[] =>
  pathOf(socket.getPeerCertificate(true)).filter((it, at) => at === 0 || !it.checkIssued(it));

/** Parses certificates by Go's rules, and checks them with `check`. Returns the failure, or null. */
export function parseAndCheck(
  presented: readonly X509Certificate[],
  check: ChainCheck,
): VerifyFailure | null {
  try {
    const [leaf, ...rest]: Certificate[] = presented.map(readCertificate);
    return leaf === undefined ? missing : check([leaf, ...rest]);
  } catch (error) {
    return { kind: 'other', text: `is not acceptable: ${messageOf(error)}` };
  }
}
