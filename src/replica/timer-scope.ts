/** A clock whose timers can all be cancelled together. */

import type { Cancel, Clock } from './clock.ts';

export class TimerScope implements Clock {
  readonly #clock: Clock;
  readonly #running = new Set<Cancel>();
  #hasEnded = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  now(): number {
    return this.#clock.now();
  }

  after(ms: number, action: () => void): Cancel {
    if (this.#hasEnded) return () => {};
    const cancel = this.#track(
      this.#clock.after(ms, () => {
        this.#running.delete(cancel);
        // If the action returns a promise, pass it on, because the underlying clock may use it.
        return action();
      }),
    );
    return cancel;
  }

  every(ms: number, action: () => void): Cancel {
    return this.#hasEnded ? () => {} : this.#track(this.#clock.every(ms, action));
  }

  defer(action: () => void): void {
    this.#clock.defer(action);
  }

  /** Cancels every timer that was started here, and starts no more. */
  end(): void {
    this.#hasEnded = true;
    for (const cancel of [...this.#running]) cancel();
  }

  #track(stop: Cancel): Cancel {
    const cancel = (): void => {
      this.#running.delete(cancel);
      stop();
    };
    this.#running.add(cancel);
    return cancel;
  }
}
