/** Counts pending operations, so that a graceful shutdown can wait for them. */
export class PendingCount {
  #count = 0;
  readonly #waiting: (() => void)[] = [];

  begin(): void {
    this.#count++;
  }

  end(): void {
    if (--this.#count > 0) return;
    while (this.#waiting.length > 0) this.#waiting.pop()?.();
  }

  /** Resolves as soon as no operation is pending. */
  async whenZero(): Promise<void> {
    if (this.#count > 0) await new Promise<void>((resolve) => this.#waiting.push(resolve));
  }
}
