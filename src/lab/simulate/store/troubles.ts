/** Tracks which members have a fault, or may still be affected by one. */

import type { Clock } from '../../../replica/index.ts';

export class Troubles {
  readonly #clock: Clock;
  readonly #aftermathMs: number;
  readonly #troubles = new Set<{ readonly name: string; untilMs: number }>();

  /** @param aftermathMs how long a fault still counts after its end */
  constructor(clock: Clock, aftermathMs: number) {
    this.#clock = clock;
    this.#aftermathMs = aftermathMs;
  }

  /** Records a fault of a member, and returns a function that ends it. */
  begin(name: string): () => void {
    const trouble = { name, untilMs: Number.POSITIVE_INFINITY };
    this.#troubles.add(trouble);
    return () => {
      trouble.untilMs = Math.min(trouble.untilMs, this.#clock.now() + this.#aftermathMs);
    };
  }

  has(name: string): boolean {
    const nowMs = this.#clock.now();
    return [...this.#troubles].some((each) => each.name === name && each.untilMs > nowMs);
  }
}
