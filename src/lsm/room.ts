/** Writers that wait until flushes and compactions have caught up. */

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

  /** Null if there is room. */
  wait(): Promise<void> | null {
    if (this.#isFree()) return null;
    return new Promise((resolve, reject) => {
      this.#waiters.push({ resolve, reject });
    });
  }

  /** There may be room again. */
  check(): void {
    if (!this.#isFree()) return;
    for (const { resolve } of this.#waiters.splice(0)) resolve();
  }

  /** There will be no room. */
  fail(error: Error): void {
    for (const { reject } of this.#waiters.splice(0)) reject(error);
  }
}
