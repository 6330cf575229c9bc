/**
 * Detects a follower that hears its leader but cannot follow it. Either its messages do not reach the leader, or it
 * lacks committed entries and receives none. A one-way link or an MTU black hole has these effects.
 */

import type { NodeId } from '../raft/index.ts';
import type { Clock } from './clock.ts';
import type { RaftAccess } from './raft-access.ts';

/** How long a follower may be cut off from its leader, beyond the response timeout, before it counts as stalled. */
const graceMs = 5000;

interface Follower
  extends Pick<RaftAccess<never, never, never>, 'view' | 'reaches' | 'responseTimeoutMs'> {
  readonly leader: NodeId | null;
}

export class FollowerStall {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #node: Follower;
  #commitIndex = 0;
  /** The latest term in which this node has followed the leader. */
  #followedTerm = 0;
  #sinceMs: number | null = null;

  constructor(clock: Pick<Clock, 'now'>, node: Follower) {
    this.#clock = clock;
    this.#node = node;
  }

  /** Returns when the stall began, or null if there is none. Call it at least for each message from the leader. */
  update(): number | null {
    const { view, leader } = this.#node;
    if (leader === null || leader === view.id) return null;
    const { currentTerm, commitIndex, leaderCommit } = view;
    const isReceiving = commitIndex >= leaderCommit || commitIndex > this.#commitIndex;
    this.#commitIndex = commitIndex;
    if (isReceiving && this.#node.reaches(leader)) {
      this.#followedTerm = currentTerm;
      this.#sinceMs = null;
    } else this.#sinceMs ??= this.#clock.now();
    // A stalled node must not become ready for a while merely because it hears a new leader.
    return this.#followedTerm === currentTerm ? this.#sinceMs : Number.NEGATIVE_INFINITY;
  }

  /**
   * Whether this follower has been unable to reach its leader, or to get committed entries from it, for several seconds.
   *
   * @param progressMs the latest time at which the caller has seen other progress
   */
  isStalled(progressMs: number = Number.NEGATIVE_INFINITY): boolean {
    const sinceMs = this.update();
    if (sinceMs === null) return false;
    const limitMs = graceMs + this.#node.responseTimeoutMs(this.#node.leader);
    return this.#clock.now() - Math.max(sinceMs, progressMs) >= limitMs;
  }
}
