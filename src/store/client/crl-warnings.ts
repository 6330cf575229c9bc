/**
 * Warns if the revocation lists in `tls.crl` are expired or come from an unrelated CA. As in etcd, certificates with
 * the listed serial numbers are still rejected.
 */

import { type Chain, type Crl, coversPath, quotedSubjectOf } from '../x509/index.ts';

export class CrlWarnings {
  readonly #crls: readonly Crl[];
  readonly #emitted = new Set<string>();

  constructor(crls: readonly Crl[]) {
    this.#crls = crls;
  }

  /**
   * Checks the revocation lists against a server's verified certificate chain. The check must wait for the TLS
   * handshake, because a list may be issued by an intermediate CA that only the server supplies. Each warning is
   * emitted once.
   */
  check(path: Chain, nowMs: number): void {
    for (const { nextUpdateMs } of this.#crls) {
      if (nowMs <= nextUpdateMs) continue;
      const date = new Date(nextUpdateMs).toISOString();
      this.#warn('RAFTWRIGHT_CRL_EXPIRED', `a revocation list in tls.crl expired at ${date}`);
    }
    if (this.#crls.length === 0 || this.#crls.some((crl) => coversPath(crl, path))) return;
    this.#warn(
      'RAFTWRIGHT_CRL_UNRELATED',
      `no revocation list in tls.crl was issued by a CA of the server ${quotedSubjectOf(path[0].x509)}`,
    );
  }

  #warn(code: string, cause: string): void {
    if (this.#emitted.has(code)) return;
    this.#emitted.add(code);
    process.emitWarning(
      `${cause}, so a revoked server may be accepted. Use the current list of the server's CA`,
      { code },
    );
  }
}
