/** The time range that the report's plots currently show. */

/** The visible time span at maximum zoom. The report's data has no finer detail. */
const minSpanMs = 1;

export class View {
  readonly wholeMs: number;
  readonly #onChange: () => void;
  #fromMs = 0;
  #toMs: number;

  constructor(wholeMs: number, onChange: () => void) {
    this.wholeMs = Math.max(minSpanMs, wholeMs);
    this.#toMs = this.wholeMs;
    this.#onChange = onChange;
  }

  get fromMs(): number {
    return this.#fromMs;
  }

  get toMs(): number {
    return this.#toMs;
  }

  get isWhole(): boolean {
    return this.#fromMs === 0 && this.#toMs === this.wholeMs;
  }

  /** Shows a time range, clamped to the run. */
  show(fromMs: number, toMs: number): void {
    const length = Math.min(this.wholeMs, Math.max(minSpanMs, toMs - fromMs));
    this.#fromMs = Math.min(Math.max(0, fromMs), this.wholeMs - length);
    this.#toMs = Math.min(this.wholeMs, this.#fromMs + length);
    this.#onChange();
  }

  showWhole(): void {
    this.show(0, this.wholeMs);
  }

  /** Scales the visible time range around its centre. A `factor` below 1 zooms in. */
  zoom(factor: number): void {
    const middle = (this.#fromMs + this.#toMs) / 2;
    const half = ((this.#toMs - this.#fromMs) / 2) * factor;
    this.show(middle - half, middle + half);
  }

  /** Shifts the view by the given fraction of the visible range. A negative fraction moves back in time. */
  pan(fraction: number): void {
    const by = (this.#toMs - this.#fromMs) * fraction;
    this.show(this.#fromMs + by, this.#toMs + by);
  }
}
