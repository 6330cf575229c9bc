import { amountOf } from './amount.ts';

/**
 * A value that can go up and down, such as a queue length, a term, or a boolean as 1 or 0. It starts at 0.
 */
export class Gauge {
  readonly #family: string;
  #value = 0;

  /** @internal Created by a `Registry`. */
  constructor(family: string) {
    this.#family = family;
  }

  /**
   * @throws RangeError when the value is NaN. For a value that may be unknown, use `collectGauge` and return undefined.
   */
  set(value: number): void {
    if (Number.isNaN(value)) throw new RangeError(`${this.#family}: a gauge cannot be NaN`);
    this.#value = amountOf(this.#family, value);
  }

  /** @throws RangeError when the result is NaN. */
  inc(amount = 1): void {
    this.set(this.#value + amountOf(this.#family, amount));
  }

  /** @throws RangeError when the result is NaN. */
  dec(amount = 1): void {
    this.set(this.#value - amount);
  }

  /** The gauge's current value. */
  get value(): number {
    return this.#value;
  }
}
