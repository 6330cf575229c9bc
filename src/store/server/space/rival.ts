/**
 * Notices another program that takes each byte that becomes free, such as one that logs without end. Each step of the
 * member would then lose a part of the reserve, and gain nothing. So the member rests, and tries again later.
 */

import type { Clock } from '../../../replica/index.ts';

/** Two losses within this time show a rival. It is also the first rest, and each further one is twice as long. */
const leastRestMs = 5000;
const longestRestMs = 600_000;

export class Rival {
  readonly #clock: Pick<Clock, 'now'>;
  #lostMs = Number.NEGATIVE_INFINITY;
  #restMs = leastRestMs;
  /** What the member had left at its first rest. */
  #firstBytes = 0;
  /** Null while the member works. */
  #restingUntilMs: number | null = null;

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  get isThere(): boolean {
    return this.#restingUntilMs !== null;
  }

  /** The last free bytes are gone, and the member has not written them. @param leftBytes in its reserve */
  noteLoss(leftBytes: number): void {
    const nowMs = this.#clock.now();
    const sinceMs = nowMs - this.#lostMs;
    this.#lostMs = nowMs;
    if (sinceMs > 2 * longestRestMs) this.#restMs = leastRestMs;
    if (this.isThere || sinceMs > Math.max(leastRestMs, this.#restMs)) return;
    if (this.#restMs === leastRestMs) this.#firstBytes = leftBytes;
    this.#restingUntilMs = nowMs + this.#restMs;
    this.#restMs = Math.min(2 * this.#restMs, longestRestMs);
  }

  /** Ends the rest if its time is over. But half of the reserve stays for the time when a person has stopped the rival. */
  retryIfDue(leftBytes: number): void {
    const isDue = this.#clock.now() >= (this.#restingUntilMs ?? 0);
    if (isDue && leftBytes > this.#firstBytes / 2) this.retry();
  }

  retry(): void {
    this.#restingUntilMs = null;
  }
}
