/** Counts the users of a resource, so that the last one can release it. */
export class UseCount {
  readonly #onNone: () => void;
  #count = 0;

  constructor(onNone: () => void) {
    this.#onNone = onNone;
  }

  /** Adds a user. Returns the function with which it leaves. */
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
