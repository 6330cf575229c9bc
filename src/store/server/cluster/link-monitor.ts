/** Reports peers that are not connected in both directions, and rejected inbound connections. */

import type { Clock } from '../../../replica/index.ts';
import type { Problems } from '../log/problems.ts';
import { type ConnectionFailure, codeOf } from '../net/connection-failure.ts';
import {
  isPersistent,
  isTransient,
  type LinkFailure,
  linkProblem,
  unknownPeerProblem,
} from './link-problems.ts';

export interface LinkMonitorOptions {
  readonly clock: Clock;
  readonly problems: Problems;
  /** Whether this member has a peer certificate. */
  readonly hasTls: boolean;
  /** The URL of each other member, by its node id. */
  readonly peers: () => ReadonlyMap<string, string>;
  readonly nameOf: (node: string) => string;
  readonly idOf: (node: string) => bigint | null;
}

/** How long a link may be down without a warning, which allows for staggered starts and restarts. In milliseconds. */
export const graceMs = 10_000;

/**
 * The delay before warning about a failure that only an operator can fix. It leaves time for one reconnect after a
 * certificate renewal.
 */
const shortGraceMs = 3000;

/** This member's connection to another one. */
export interface LinkState {
  readonly node: string;
  readonly isUp: boolean;
  /** How many times the connection has dropped or failed to open. */
  readonly failures: number;
}

/** The cause of a rejection is reported with the disconnection that follows it. */
type Rejection = Omit<LinkFailure, 'cause'>;

class Link {
  failures = 0;
  /** Why the connection to the member fails; null while it works. */
  outboundFailure: LinkFailure | null = {
    kind: 'unreachable',
    reason: 'the peer has not answered yet',
  };
  /** A rejection on the outbound connection, kept until that connection closes. */
  outboundRejection: Rejection | null = null;
  /** Set while the peer has an inbound connection to this member. `url` is the address that the peer has reported. */
  inbound: { readonly url: string | null } | null = null;
  /** The last rejected inbound connection that claimed this peer's name. */
  inboundRejection: { readonly failure: LinkFailure; readonly atMs: number } | null = null;
  /** When the link started failing in either direction; null while both directions work. */
  failingSinceMs: number | null = null;
  /** The key under which this link's current problem is reported; null if none is reported. */
  problemKey: string | null = null;

  /** Returns why the link to the peer is down, or null if both directions work. */
  failure(nowMs: number): LinkFailure | null {
    const { outboundFailure, inbound, inboundRejection } = this;
    if (outboundFailure !== null || inbound !== null) return outboundFailure;
    if (inboundRejection !== null && nowMs - inboundRejection.atMs < graceMs)
      return inboundRejection.failure;
    return {
      kind: 'oneWay',
      reason: 'the outbound connection works, but there is no inbound connection',
    };
  }
}

export class LinkMonitor {
  readonly #options: LinkMonitorOptions;
  readonly #links = new Map<string, Link>();
  /** The times of the first and the last rejection in the latest series of transient rejections. */
  #transientRejections = { firstMs: 0, lastMs: Number.NEGATIVE_INFINITY };

  constructor(options: LinkMonitorOptions) {
    this.#options = options;
  }

  isReachable(node: string): boolean {
    return this.#links.get(node)?.outboundFailure === null;
  }

  /** Whether connections to the peer are refused because nothing listens on its port. */
  isStopped(node: string): boolean {
    const failure = this.#links.get(node)?.outboundFailure ?? null;
    return failure !== null && codeOf(failure) === 'portClosed';
  }

  get states(): LinkState[] {
    return Array.from(this.#options.peers().keys(), (node) => {
      return { node, isUp: this.isReachable(node), failures: this.#linkOf(node).failures };
    });
  }

  recordConnected(node: string): void {
    this.#linkOf(node).outboundFailure = null;
  }

  /** Records that either side rejected the outbound connection to `node`, which is about to close. */
  recordOutboundRejected(node: string, rejection: Rejection): void {
    this.#linkOf(node).outboundRejection = rejection;
  }

  recordDisconnected(node: string, fault: ConnectionFailure): void {
    const link = this.#linkOf(node);
    link.outboundFailure = { kind: 'unreachable', ...fault, ...link.outboundRejection };
    link.outboundRejection = null;
    link.failures++;
  }

  recordInbound(node: string, url: string | null): void {
    const link = this.#linkOf(node);
    link.inbound = { url };
    link.inboundRejection = null;
  }

  recordInboundClosed(node: string): void {
    this.#linkOf(node).inbound = null;
  }

  /**
   * Records a rejected inbound connection. The claimed name is unauthenticated, so it is only used to explain why a
   * member is not connected.
   */
  recordInboundRejected(
    remote: { readonly host: string; readonly name: string | null },
    fault: ConnectionFailure,
  ): void {
    const { clock, problems, peers, nameOf } = this.#options;
    const { host, name } = remote;
    const atMs = clock.now();
    const node = [...peers().keys()].find((peer) => peer === name || nameOf(peer) === name);
    const link = node === undefined ? null : this.#linkOf(node);
    if (link?.inbound === null) {
      link.inboundRejection = { failure: { kind: 'turnedAway', ...fault }, atMs };
      // Avoid a duplicate warning. The warning for this peer's link already reports either this rejection or a
      // persistent failure of the outbound connection.
      if (link.outboundFailure === null || isPersistent(link.outboundFailure)) return;
    }
    // Delay the warning. The peer may be starting, and an old connection attempt may fail after a newer one succeeded.
    const waitMs = isTransient(fault) ? graceMs : link === null ? 0 : shortGraceMs;
    if (waitMs > 0) {
      const { firstMs, lastMs } = this.#transientRejections;
      this.#transientRejections = {
        firstMs: atMs - lastMs < graceMs ? firstMs : atMs,
        lastMs: atMs,
      };
      if (atMs - this.#transientRejections.firstMs < waitMs) return;
    }
    problems.note(`caller:${host}`, unknownPeerProblem(fault));
  }

  /** Reports failing links, and forgets removed peers. Called several times a second. */
  poll(): void {
    const peers = this.#options.peers();
    for (const [node, url] of peers) this.#report(node, url);
    for (const [node, link] of this.#links) {
      if (peers.has(node)) continue;
      this.#setProblemKey(link, null);
      this.#links.delete(node);
    }
  }

  #report(node: string, url: string): void {
    const { clock, problems, hasTls, nameOf, idOf } = this.#options;
    const link = this.#linkOf(node);
    const nowMs = clock.now();
    const failure = link.failure(nowMs);
    if (failure === null) {
      link.failingSinceMs = null;
      return this.#setProblemKey(link, null);
    }
    link.failingSinceMs ??= nowMs;
    const waitMs = isPersistent(failure) ? shortGraceMs : graceMs;
    if (link.problemKey === null && nowMs - link.failingSinceMs < waitMs) return;
    const other = {
      name: nameOf(node),
      url,
      id: idOf(node),
      advertisedUrl: link.inbound?.url ?? null,
    };
    const key = `peer:${other.name}`;
    this.#setProblemKey(link, key);
    problems.set(key, linkProblem(failure, other, hasTls));
  }

  /**
   * Sets the key under which this link's problem is reported, and clears any problem reported under the previous key.
   * The key changes when the peer is renamed.
   */
  #setProblemKey(link: Link, key: string | null): void {
    if (link.problemKey !== null && link.problemKey !== key)
      this.#options.problems.set(link.problemKey, null);
    link.problemKey = key;
  }

  #linkOf(node: string): Link {
    return this.#links.getOrInsertComputed(node, () => new Link());
  }
}
