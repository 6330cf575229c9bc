/** The diagram's visible time range, with panning, zooming and animated transitions. */

/** The visible time span at maximum zoom. */
const minSpanMs = 0.05;

export class View {
  readonly #startMs: number;
  readonly #endMs: number;
  readonly #onChange: () => void;
  fromMs = 0;
  toMs = 1;
  #animation = 0;
  /** The target range of the current animation. */
  #goal = { fromMs: 0, toMs: 1 };

  constructor(startMs: number, endMs: number, onChange: () => void) {
    // Leave a small margin before the start and after the end of the run.
    const margin = (endMs - startMs) * 0.015;
    this.#startMs = startMs - margin;
    this.#endMs = endMs + margin;
    this.#onChange = onChange;
    this.set(this.#startMs, this.#endMs);
  }

  get spanMs(): number {
    return this.toMs - this.fromMs;
  }

  /** The visible time span once the current animation ends. */
  get goalSpanMs(): number {
    return this.#goal.toMs - this.#goal.fromMs;
  }

  get centreMs(): number {
    return (this.fromMs + this.toMs) / 2;
  }

  /** Shows the given time range without animation, clamped to the run and to the maximum zoom. */
  set(fromMs: number, toMs: number): void {
    cancelAnimationFrame(this.#animation);
    this.#put(fromMs, toMs);
    this.#goal = { fromMs: this.fromMs, toMs: this.toMs };
  }

  #put(fromMs: number, toMs: number): void {
    const span = this.#clampSpan(toMs - fromMs);
    const requestedFromMs = (fromMs + toMs) / 2 - span / 2;
    this.fromMs = Math.min(Math.max(requestedFromMs, this.#startMs), this.#endMs - span);
    this.toMs = this.fromMs + span;
    this.#onChange();
  }

  #clampSpan(spanMs: number): number {
    return Math.min(this.#endMs - this.#startMs, Math.max(minSpanMs, spanMs));
  }

  all(): void {
    this.animateTo(this.#startMs, this.#endMs);
  }

  pan(byMs: number): void {
    this.set(this.fromMs + byMs, this.toMs + byMs);
  }

  /** Scales the visible time span by `factor` (below 1 zooms in). The time `aroundMs` keeps its screen position. */
  zoom(factor: number, aroundMs: number): void {
    const span = this.#clampSpan(this.spanMs * factor);
    const from = aroundMs - ((aroundMs - this.fromMs) / this.spanMs) * span;
    this.set(from, from + span);
  }

  /** Animates the view until `atMs` is at its centre. */
  centre(atMs: number, spanMs: number = this.goalSpanMs): void {
    this.animateTo(atMs - spanMs / 2, atMs + spanMs / 2);
  }

  /** Ends a running animation at its target. */
  finishAnimation(): void {
    this.set(this.#goal.fromMs, this.#goal.toMs);
  }

  /** Animates to a time range, or jumps there if the user prefers reduced motion. */
  animateTo(fromMs: number, toMs: number): void {
    cancelAnimationFrame(this.#animation);
    const halfMs = this.#clampSpan(toMs - fromMs) / 2;
    const middleMs = (fromMs + toMs) / 2;
    this.#goal = { fromMs: middleMs - halfMs, toMs: middleMs + halfMs };
    if (matchMedia('(prefers-reduced-motion: reduce)').matches) return this.#put(fromMs, toMs);
    const begin = { fromMs: this.fromMs, toMs: this.toMs, atMs: performance.now() };
    const step = (nowMs: number): void => {
      const part = Math.min(1, Math.max(0, (nowMs - begin.atMs) / 220));
      const eased = 1 - (1 - part) ** 3;
      this.#put(
        begin.fromMs + (fromMs - begin.fromMs) * eased,
        begin.toMs + (toMs - begin.toMs) * eased,
      );
      if (part < 1) this.#animation = requestAnimationFrame(step);
    };
    this.#animation = requestAnimationFrame(step);
  }
}
