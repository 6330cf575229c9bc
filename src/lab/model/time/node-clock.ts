/**
 * The clock of one incarnation of a simulated node. It has its own rate, stops while the node is paused,
 * and ends with the node.
 */

import type { Cancel, Clock } from '../../../replica/index.ts';

export interface NodeClockOptions {
  /** The simulation's time. */
  readonly clock: Clock;
  /** The rate of this clock; 1 is exact. */
  readonly rate: number;
  /** The simulated delay before a deferred action runs. A longer delay makes the node batch more events. */
  readonly deferMs: number;
}

export class NodeClock implements Clock {
  readonly #clock: Clock;
  readonly #rate: number;
  readonly #deferMs: number;
  readonly #cancels: Cancel[] = [];
  #hasEnded = false;
  /** Actions that became due during a pause, or null when there is no pause. */
  #backlog: (() => void)[] | null = null;

  constructor({ clock, rate, deferMs }: NodeClockOptions) {
    this.#clock = clock;
    this.#rate = rate;
    this.#deferMs = deferMs;
  }

  now(): number {
    return this.#clock.now() * this.#rate;
  }

  after(ms: number, action: () => void): Cancel {
    return this.#schedule(action, (onDue) => this.#clock.after(ms / this.#rate, onDue));
  }

  every(ms: number, action: () => void): Cancel {
    if (this.#hasEnded) return () => {};
    let isWaiting = false;
    const perform = (): void => {
      isWaiting = false;
      action();
    };
    const cancel = this.#schedule(perform, (onDue) =>
      this.#clock.every(ms / this.#rate, () => {
        // Intervals that were missed during a pause are skipped.
        if (isWaiting) return;
        isWaiting = this.#backlog !== null;
        onDue();
      }),
    );
    this.#cancels.push(cancel);
    return cancel;
  }

  /** Starts a timer that can be cancelled until `action` runs, even if it has become due during a pause. */
  #schedule(action: () => void, start: (onDue: () => void) => Cancel): Cancel {
    let isCancelled = false;
    const run = (): void => {
      if (!isCancelled) action();
    };
    const cancel = start(() => this.perform(run));
    return () => {
      isCancelled = true;
      cancel();
    };
  }

  defer(action: () => void): void {
    if (this.#deferMs === 0) this.#clock.defer(() => this.perform(action));
    else this.#clock.after(this.#deferMs, () => this.perform(action));
  }

  /** Runs an action for the node: now, after its pause, or never if the node has ended. */
  perform(action: () => void): void {
    if (this.#hasEnded) return;
    if (this.#backlog === null) action();
    else this.#backlog.push(action);
  }

  get isPaused(): boolean {
    return this.#backlog !== null;
  }

  pause(): void {
    this.#backlog ??= [];
  }

  resume(): void {
    const due = this.#backlog ?? [];
    this.#backlog = null;
    for (const action of due) this.perform(action);
  }

  end(): void {
    this.#hasEnded = true;
    for (const cancel of this.#cancels) cancel();
  }
}
