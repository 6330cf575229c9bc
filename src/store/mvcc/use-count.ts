/** A reference count that releases a resource when it drops to zero. */
export class UseCount {
  readonly #onNone: () => void;
  #count = 0;

  constructor(onNone: () => void) {
    this.#onNone = onNone;
  }

  /** Adds a reference. Returns an idempotent function that drops it. */
  add(): () => void {
    this.#count++;
    let hasLeft = false;
    return () => {
      if (hasLeft) return;
      hasLeft = true;
      if (--this.#count === 0) this.#onNone();
    };
  }
}
