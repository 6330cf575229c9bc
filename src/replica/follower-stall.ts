/**
 * Detects a follower that hears its leader but cannot follow it. Either its messages do not reach the leader, or it
 * lacks committed entries and receives none. A one-way link or an MTU black hole has these effects.
 */

import type { RaftView } from '../raft/index.ts';

export class FollowerStall {
  #commitIndex = 0;
  /** The latest term in which this node has followed the leader. */
  #followedTerm = 0;
  #sinceMs: number | null = null;

  /** Returns when the stall began, or null if there is none. Call it at least for each message from the leader. */
  update(view: RaftView, reachesLeader: boolean, nowMs: number): number | null {
    const { currentTerm, commitIndex, leaderCommit } = view;
    const isReceiving = commitIndex >= leaderCommit || commitIndex > this.#commitIndex;
    this.#commitIndex = commitIndex;
    if (reachesLeader && isReceiving) {
      this.#followedTerm = currentTerm;
      this.#sinceMs = null;
    } else this.#sinceMs ??= nowMs;
    // A stalled node must not become ready for a while merely because it hears a new leader.
    return this.#followedTerm === currentTerm ? this.#sinceMs : Number.NEGATIVE_INFINITY;
  }
}
