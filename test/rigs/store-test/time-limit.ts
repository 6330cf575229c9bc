/** The time limit of a test. It expires early if the user interrupts the test. */

import type { Clock } from '../../../src/replica/index.ts';

export class TimeLimit {
  readonly #clock: Clock;
  readonly #untilMs: number;
  readonly #interrupt: AbortSignal;
  /** The callbacks that wake pending `sleep` calls. */
  readonly #sleeping = new Set<() => void>();

  constructor(clock: Clock, seconds: number, interrupt: AbortSignal) {
    this.#clock = clock;
    this.#untilMs = clock.now() + 1000 * seconds;
    this.#interrupt = interrupt;
    interrupt.addEventListener('abort', () => {
      for (const wake of this.#sleeping) wake();
    });
  }

  /** The remaining time, or 0 once the limit has expired. */
  get leftMs(): number {
    return this.#interrupt.aborted ? 0 : Math.max(0, this.#untilMs - this.#clock.now());
  }

  /** Resolves after `ms`, or when the limit expires. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        cancel();
        this.#sleeping.delete(wake);
        resolve();
      };
      const cancel = this.#clock.after(Math.min(ms, this.leftMs), wake);
      this.#sleeping.add(wake);
    });
  }
}
