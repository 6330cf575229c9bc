/** A buffer of the most recent timestamped lines, bounded by their total length. */
export class RecentLines {
  readonly #lines: { readonly atMs: number; readonly text: string }[] = [];
  readonly #maxLength: number;
  #length = 0;

  constructor(maxLength: number) {
    this.#maxLength = maxLength;
  }

  /** @param text ends with a newline */
  add(atMs: number, text: string): void {
    this.#lines.push({ atMs, text });
    this.#length += text.length;
    while (this.#length > this.#maxLength) this.#length -= this.#lines.shift()?.text.length ?? 0;
  }

  /** Returns the lines with a timestamp after `ms`, omitting the oldest if the total would exceed `maxLength`. */
  after(ms: number, maxLength: number = this.#maxLength): string {
    const texts: string[] = [];
    let length = 0;
    for (const { atMs, text } of this.#lines.toReversed()) {
      length += text.length;
      if (atMs <= ms || length > maxLength) break;
      texts.push(text);
    }
    return texts.reverse().join('');
  }
}
