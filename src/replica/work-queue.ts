/** Runs a state machine's work in order: at once, unless earlier work is waiting for a disk or has yielded. */
export class WorkQueue {
  readonly #onFailure: (error: unknown) => void;
  /** The work that waits while the queue is paused. Null while it is not. */
  #queuedActions: (() => void)[] | null = null;
  /** Once this is true, no more work runs. */
  isStopped = false;

  /** @param onFailure called when the machine has thrown: its state can no longer be trusted */
  constructor(onFailure: (error: unknown) => void) {
    this.#onFailure = onFailure;
  }

  /** Runs `action` now, or after the earlier work if the queue is paused. */
  run(action: () => void): void {
    if (this.isStopped) return;
    if (this.#queuedActions === null) this.attempt(action);
    else this.#queuedActions.push(action);
  }

  /** Runs `action` now, even if the queue is paused. An exception counts as a state machine failure. */
  attempt(action: () => void): void {
    try {
      action();
    } catch (error) {
      this.#onFailure(error);
    }
  }

  /** Pauses the queue. The returned function runs `first`, and then the work that was queued meanwhile. */
  pause(): (first: () => void) => void {
    this.#queuedActions = [];
    return (first) => {
      const waiting = this.#queuedActions ?? [];
      this.#queuedActions = null;
      this.run(first);
      for (const next of waiting) this.run(next);
    };
  }

  /** Pauses the queue until the promise settles. A rejection counts as a state machine failure. */
  continueAfter<Value>(waiting: Promise<Value>, next: (value: Value) => void): void {
    const resume = this.pause();
    waiting.then(
      (value) => resume(() => next(value)),
      (error) =>
        resume(() => {
          throw error;
        }),
    );
  }
}
