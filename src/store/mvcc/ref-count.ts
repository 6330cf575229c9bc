/** A reference count that releases a resource when it drops to zero. */
export class RefCount {
  readonly #onZero: () => void;
  #count = 0;

  constructor(onZero: () => void) {
    this.#onZero = onZero;
  }

  /** Adds a reference. Returns an idempotent function that drops it. */
  add(): () => void {
    this.#count++;
    let isDropped = false;
    return () => {
      if (isDropped) return;
      isDropped = true;
      if (--this.#count === 0) this.#onZero();
    };
  }
}
