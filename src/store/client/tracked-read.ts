/** The promise that a transaction's `get` returns. */

/** A promise that records whether it was awaited. This works because `await` calls `then` on Promise subclasses. */
export class TrackedRead<Value> extends Promise<Value> {
  static override readonly [Symbol.species]: PromiseConstructor = Promise;
  #isAwaited = false;
  #isSettled = false;

  constructor(reading: Promise<Value>) {
    super((resolve) => resolve(reading));
    const settle = (): void => {
      this.#isSettled = true;
    };
    super.then(settle, settle);
  }

  get isTaken(): boolean {
    return this.#isAwaited && this.#isSettled;
  }

  // biome-ignore lint/suspicious/noThenProperty: it is a promise
  override then<Result = Value, Other = never>(
    onValue?: ((value: Value) => Result | PromiseLike<Result>) | null,
    onError?: ((error: unknown) => Other | PromiseLike<Other>) | null,
  ): Promise<Result | Other> {
    this.#isAwaited = true;
    return super.then(onValue, onError);
  }
}
