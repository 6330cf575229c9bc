/** Tracks which members have a fault, or may still be affected by one. */

import type { Clock } from '../../../src/replica/index.ts';

export class ActiveFaults {
  readonly #clock: Clock;
  readonly #gracePeriodMs: number;
  readonly #faults = new Set<{ readonly name: string; untilMs: number }>();

  /** @param gracePeriodMs how long a fault still counts after its end */
  constructor(clock: Clock, gracePeriodMs: number) {
    this.#clock = clock;
    this.#gracePeriodMs = gracePeriodMs;
  }

  /** Records a fault of a member, and returns a function that ends it. */
  begin(name: string): () => void {
    const fault = { name, untilMs: Number.POSITIVE_INFINITY };
    this.#faults.add(fault);
    return () => {
      fault.untilMs = Math.min(fault.untilMs, this.#clock.now() + this.#gracePeriodMs);
    };
  }

  /** Whether a fault has affected the member at any time since `sinceMs`. */
  has(name: string, sinceMs: number = this.#clock.now()): boolean {
    return [...this.#faults].some((each) => each.name === name && each.untilMs > sinceMs);
  }
}
