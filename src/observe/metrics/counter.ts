import { amountOf } from './amount.ts';

/** A monotonically increasing total, such as requests, bytes or seconds spent. It starts at 0. */
export class Counter {
  readonly #family: string;
  #value = 0;

  /** @internal Created by a `Registry`. */
  constructor(family: string) {
    this.#family = family;
  }

  /** @throws RangeError when the amount is negative, NaN or infinite. */
  inc(amount = 1): void {
    if (!(amount >= 0 && amount < Infinity)) {
      throw new RangeError(
        `${this.#family}: a counter increment must be a finite number >= 0, not ${amount}`,
      );
    }
    this.#value += amountOf(this.#family, amount);
  }

  /** The total so far. */
  get value(): number {
    return this.#value;
  }
}
