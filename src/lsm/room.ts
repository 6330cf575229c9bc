/** Write backpressure: stalls writers until flushes and compactions have caught up. */

interface Waiter {
  resolve(): void;
  reject(error: Error): void;
}

export class Room {
  readonly #waiters: Waiter[] = [];
  readonly #isFree: () => boolean;

  constructor(isFree: () => boolean) {
    this.#isFree = isFree;
  }

  /** Returns null if writes may proceed, and otherwise a promise that resolves when they may. */
  wait(): Promise<void> | null {
    if (this.#isFree()) return null;
    return new Promise((resolve, reject) => {
      this.#waiters.push({ resolve, reject });
    });
  }

  /** Wakes all waiting writers if the stall has ended. */
  check(): void {
    if (!this.#isFree()) return;
    for (const { resolve } of this.#waiters.splice(0)) resolve();
  }

  /** Rejects all waiting writers. */
  fail(error: Error): void {
    for (const { reject } of this.#waiters.splice(0)) reject(error);
  }
}
