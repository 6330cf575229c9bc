/**
 * Decides whether a follower's state machine lags too far to take over leadership, as it does while it replays its log
 * after a restart. See raft/transfer.ts for the consequences.
 *
 * Under load, a follower never has every committed entry applied. So it notes the commit index, and measures how long
 * it takes to apply the log up to there. It is *behind* while that takes longer than `maxLagMs`. After a start or a
 * partition it is behind until it has succeeded once, because the entries that it learns of may be arbitrarily old.
 */

import type { Clock } from '../../replica/clock.ts';

const maxLagMs = 1000;

export class ApplyLag {
  readonly #clock: Pick<Clock, 'now'>;
  #isBehind = false;
  /** The highest commit index that a leader has announced, and when the last announcement arrived. */
  #commitIndex = 0;
  #announcedMs = Number.NEGATIVE_INFINITY;
  /** The commit index that is being timed, and when it was noted. Null if everything is applied. */
  #timed: { readonly index: number; readonly sinceMs: number } | null = null;

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  /** Records the commit index in a message from a leader. */
  recordCommitIndex(commitIndex: number): void {
    const nowMs = this.#clock.now();
    if (nowMs - this.#announcedMs > maxLagMs) {
      this.#timed = null;
      this.#isBehind = true;
    }
    this.#announcedMs = nowMs;
    this.#commitIndex = Math.max(this.#commitIndex, commitIndex);
  }

  /** Returns whether the node is behind now. Call it whenever the commit index or the applied index has changed. */
  update(appliedIndex: number): boolean {
    const index = this.#commitIndex;
    if (appliedIndex >= index) {
      this.#timed = null;
      this.#isBehind = false;
      return false;
    }
    const nowMs = this.#clock.now();
    this.#timed ??= { index, sinceMs: nowMs };
    const isLate = nowMs - this.#timed.sinceMs > maxLagMs;
    if (appliedIndex >= this.#timed.index) {
      this.#timed = { index, sinceMs: nowMs };
      this.#isBehind = isLate;
    } else if (isLate) this.#isBehind = true;
    return this.#isBehind;
  }
}
