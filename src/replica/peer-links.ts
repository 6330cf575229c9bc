/** A replica's links to its peers: sends messages, and knows which peers are reachable and how slow their links are. */

import { type Entry, hasQuorum, type NodeId } from '../raft/index.ts';
import { linkTicks, maxResponseTimeout, responseTimeoutFor } from '../raft/timing/links.ts';
import type { Driver } from './driver.ts';
import { defaultTickMs, type ReplicaMessage, type ReplicaOptions } from './replica-options.ts';
import type { LinkMeasures } from './transport.ts';

/**
 * How long request deadlines stay extended after a large message was last seen in transit. Other nodes may still be
 * receiving the same data during this time.
 */
export const slowGraceMs = 5000;

/** Whether an entry is large enough that request deadlines are extended while it is being replicated. */
const isLargeEntry = ({ bytes }: { readonly bytes: number }): boolean => bytes >= 64 * 1024;

/** While a large entry is uncommitted, request deadlines are extended in steps of this many milliseconds. */
const largeEntryPollMs = 1000;

export class PeerLinks<Command, Result> {
  readonly #options: ReplicaOptions<Command, never, Result>;
  readonly #driver: Driver<Command>;
  #lastSlowTransferMs = Number.NEGATIVE_INFINITY;

  constructor(options: ReplicaOptions<Command, never, Result>, driver: Driver<Command>) {
    this.#options = options;
    this.#driver = driver;
  }

  send(message: ReplicaMessage<Command, Result>): void {
    this.#options.observer?.onSent?.(message);
    this.#options.transport.send(message);
  }

  /** False if the transport knows that a node is unreachable. */
  reaches(node: NodeId): boolean {
    return node === this.#options.id || (this.#options.transport.reaches?.(node) ?? true);
  }

  /** Whether requests can make progress: a follower must be able to reach the leader, and a leader a quorum. */
  canServe(leader: NodeId): boolean {
    if (leader !== this.#options.id) return this.reaches(leader);
    const membership = this.#driver.view.memberships.at(-1)?.membership;
    return membership !== undefined && hasQuorum(membership, (node) => this.reaches(node));
  }

  measures(node: NodeId): LinkMeasures | null {
    return this.#options.transport.measures?.(node) ?? null;
  }

  /** Passes the transport's response timeout for a peer to the core, if it has changed. */
  updateMeasures(peer: NodeId): void {
    const { tickMs = defaultTickMs } = this.#options;
    const ticks = Math.floor((this.measures(peer)?.responseTimeoutMs ?? 0) / tickMs);
    if (ticks !== linkTicks(this.#driver.view, peer))
      this.#driver.step({ kind: 'linkMeasured', peer, ticks });
  }

  /** How long to wait for a node's response. For null and for this node, the slowest link decides. */
  responseTimeoutMs(node: NodeId | null): number {
    const { id, tickMs = defaultTickMs } = this.#options;
    const { view } = this.#driver;
    const usesSlowestLink = node === null || node === id;
    return tickMs * (usesSlowestLink ? maxResponseTimeout(view) : responseTimeoutFor(view, node));
  }

  /** The last time that a large message was known to be in transit on any link. */
  get lastSlowTransferMs(): number {
    return this.#lastSlowTransferMs;
  }

  recordSlowTransfer(): void {
    this.#lastSlowTransferMs = this.#options.clock.now();
  }

  /** Counts the commit of a large entry as a slow transfer, because the entries after it have yet to be replicated. */
  recordCommitted(entries: readonly Entry<unknown>[]): void {
    if (entries.some(isLargeEntry)) this.recordSlowTransfer();
  }

  /** Until this time, requests may exceed their timeout, because large messages are being transferred slowly. */
  slowUntilMs(leader: NodeId | null): number {
    const { log, commitIndex } = this.#driver.view;
    // Extend deadlines while a large entry is uncommitted. The leader is probably still sending it over slow links,
    // since a leader that had lost its quorum would have stepped down.
    const waiting = leader === null ? [] : log.entries.slice(commitIndex - log.baseIndex);
    const byLeaderMs = waiting.some(isLargeEntry)
      ? this.#options.clock.now() + largeEntryPollMs
      : 0;
    return Math.max(this.#lastSlowTransferMs + slowGraceMs, byLeaderMs);
  }
}
