/** Tracks large messages that are transferring slowly, during which requests may exceed their timeout. */

import type { Entry, NodeId, RaftView } from '../../raft/index.ts';
import type { Clock } from '../../replica/index.ts';

/**
 * How long request deadlines stay extended after a large message was last seen in transit. Other nodes may still be
 * receiving the same data during this time.
 */
const graceMs = 5000;

/** Whether an entry is large enough that request deadlines are extended while it is being replicated. */
const isLargeEntry = ({ bytes }: { readonly bytes: number }): boolean => bytes >= 64 * 1024;

/** While a large entry is uncommitted, request deadlines are extended in steps of this many milliseconds. */
const largeEntryPollMs = 1000;

export class SlowTransfers {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #view: RaftView;
  /** The last time that a large message was known to be in transit on any link. */
  lastMs: number = Number.NEGATIVE_INFINITY;
  /** The last time that one was in transit to or from the leader. */
  lastWithLeaderMs: number = Number.NEGATIVE_INFINITY;

  constructor(clock: Pick<Clock, 'now'>, view: RaftView) {
    this.#clock = clock;
    this.#view = view;
  }

  recordTransfer(isWithLeader: boolean): void {
    this.lastMs = this.#clock.now();
    if (isWithLeader) this.lastWithLeaderMs = this.lastMs;
  }

  /** The commit of a large entry counts as a slow transfer, because the entries after it have yet to be replicated. */
  recordCommitted(entries: readonly Entry<unknown>[]): void {
    if (entries.some(isLargeEntry)) this.recordTransfer(false);
  }

  /** Until this time, requests may exceed their timeout. */
  untilMs(leader: NodeId | null): number {
    const { log, commitIndex } = this.#view;
    // Extend deadlines while a large entry is uncommitted. The leader is probably still sending it over slow links,
    // since a leader that had lost its quorum would have stepped down.
    const waiting = leader === null ? [] : log.entries.slice(commitIndex - log.baseIndex);
    const byLeaderMs = waiting.some(isLargeEntry) ? this.#clock.now() + largeEntryPollMs : 0;
    return Math.max(this.lastMs + graceMs, byLeaderMs);
  }
}
