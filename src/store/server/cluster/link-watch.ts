/** Reports each member with which this one is not connected in both directions, and callers that it refuses. */

import type { Clock } from '../../../replica/index.ts';
import type { Problems } from '../log/problems.ts';
import { codeOf, type Fault } from '../net/fault-codes.ts';
import { callerProblem, type Failure, isLasting, isPassing, linkProblem } from './link-problems.ts';

export interface LinkWatchOptions {
  readonly clock: Clock;
  readonly problems: Problems;
  /** Whether this member has a peer certificate. */
  readonly hasTls: boolean;
  /** The URL of each other member, by its node id. */
  readonly peers: () => ReadonlyMap<string, string>;
  readonly nameOf: (node: string) => string;
  readonly idOf: (node: string) => bigint | null;
}

/** Members may start one after the other, or start again, within this time without a warning. In milliseconds. */
export const patienceMs = 10_000;

/** The same for a failure that needs a person. After a renewal, the next attempt comes within this time. */
const shortPatienceMs = 3000;

/** This member's connection to another one. */
export interface LinkState {
  readonly node: string;
  readonly isUp: boolean;
  /** How often it has broken or could not be made. */
  readonly failures: number;
}

class Link {
  failures = 0;
  /** Why the connection to the member fails; null while it works. */
  outgoing: Failure | null = { kind: 'unreachable', reason: 'it has not answered yet' };
  /** A refusal on the connection to the member, until that has ended. */
  verdict: Failure | null = null;
  /** Set while the member is connected to this one, with the address that it has reported. */
  call: { readonly url: string | null } | null = null;
  /** The last refusal of a caller with its name. */
  refusal: { readonly failure: Failure; readonly atMs: number } | null = null;
  /** Since when a direction has failed; null while both work. */
  sinceMs: number | null = null;
  /** The key of its problem, while it has one. */
  key: string | null = null;

  /** Null if both directions work. */
  failure(nowMs: number): Failure | null {
    const { outgoing, call, refusal } = this;
    if (outgoing !== null || call !== null) return outgoing;
    if (refusal !== null && nowMs - refusal.atMs < patienceMs) return refusal.failure;
    return { kind: 'oneWay', reason: 'this member reaches it, but it does not call back' };
  }
}

export class LinkWatch {
  readonly #options: LinkWatchOptions;
  readonly #links = new Map<string, Link>();
  /** When the latest series of transient refusals began, and when its last refusal came. */
  #passing = { firstMs: 0, lastMs: Number.NEGATIVE_INFINITY };

  constructor(options: LinkWatchOptions) {
    this.#options = options;
  }

  reaches(node: string): boolean {
    return this.#links.get(node)?.outgoing === null;
  }

  /** Whether the member's host answers that nothing listens at its port. */
  isStopped(node: string): boolean {
    const failure = this.#links.get(node)?.outgoing ?? null;
    return failure !== null && codeOf(failure) === 'portClosed';
  }

  get states(): LinkState[] {
    return Array.from(this.#options.peers().keys(), (node) => {
      return { node, isUp: this.reaches(node), failures: this.#linkOf(node).failures };
    });
  }

  noteConnected(node: string): void {
    this.#linkOf(node).outgoing = null;
  }

  /** One side has refused the other on the connection to this member, which ends next. */
  noteVerdict(node: string, verdict: Failure): void {
    this.#linkOf(node).verdict = verdict;
  }

  noteDisconnected(node: string, fault: Fault): void {
    const link = this.#linkOf(node);
    link.outgoing = link.verdict ?? { kind: 'unreachable', ...fault };
    link.verdict = null;
    link.failures++;
  }

  noteCall(node: string, url: string | null): void {
    const link = this.#linkOf(node);
    link.call = { url };
    link.refusal = null;
  }

  noteCallEnded(node: string): void {
    this.#linkOf(node).call = null;
  }

  /**
   * A caller was refused. Any caller can claim a name, so the refusal is only used to explain why a member is missing.
   */
  noteCaller(caller: { readonly host: string; readonly name: string | null }, fault: Fault): void {
    const { clock, problems, peers, nameOf } = this.#options;
    const { host, name } = caller;
    const atMs = clock.now();
    const node = [...peers().keys()].find((peer) => peer === name || nameOf(peer) === name);
    const link = node === undefined ? null : this.#linkOf(node);
    if (link?.call === null) {
      link.refusal = { failure: { kind: 'turnedAway', ...fault }, atMs };
      // The problem of that member already reports this fault, or the same one in the other direction.
      if (link.outgoing === null || isLasting(link.outgoing)) return;
    }
    // A member may be just starting, and one of its attempts may end after a later one has succeeded.
    const waitMs = isPassing(fault) ? patienceMs : link === null ? 0 : shortPatienceMs;
    if (waitMs > 0) {
      const { firstMs, lastMs } = this.#passing;
      this.#passing = { firstMs: atMs - lastMs < patienceMs ? firstMs : atMs, lastMs: atMs };
      if (atMs - this.#passing.firstMs < waitMs) return;
    }
    problems.note(`caller:${host}`, callerProblem(fault));
  }

  /** Called several times a second. */
  look(): void {
    const peers = this.#options.peers();
    for (const [node, url] of peers) this.#report(node, url);
    for (const [node, link] of this.#links) {
      if (peers.has(node)) continue;
      this.#setKey(link, null);
      this.#links.delete(node);
    }
  }

  #report(node: string, url: string): void {
    const { clock, problems, hasTls, nameOf, idOf } = this.#options;
    const link = this.#linkOf(node);
    const nowMs = clock.now();
    const failure = link.failure(nowMs);
    if (failure === null) {
      link.sinceMs = null;
      return this.#setKey(link, null);
    }
    link.sinceMs ??= nowMs;
    const waitMs = isLasting(failure) ? shortPatienceMs : patienceMs;
    if (link.key === null && nowMs - link.sinceMs < waitMs) return;
    const other = { name: nameOf(node), url, id: idOf(node), toldUrl: link.call?.url ?? null };
    const key = `peer:${other.name}`;
    this.#setKey(link, key);
    problems.set(key, linkProblem(failure, other, hasTls));
  }

  /** A member may get another name while it has a problem. */
  #setKey(link: Link, key: string | null): void {
    if (link.key !== null && link.key !== key) this.#options.problems.set(link.key, null);
    link.key = key;
  }

  #linkOf(node: string): Link {
    const link = this.#links.get(node) ?? new Link();
    this.#links.set(node, link);
    return link;
  }
}
