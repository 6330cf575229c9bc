/** A buffer of the most recent timestamped lines, bounded by their total length. */
export class RecentLines {
  readonly #lines: { readonly atMs: number; readonly text: string }[] = [];
  readonly #lengthMax: number;
  #length = 0;

  constructor(lengthMax: number) {
    this.#lengthMax = lengthMax;
  }

  /** @param text ends with a newline */
  add(atMs: number, text: string): void {
    this.#lines.push({ atMs, text });
    this.#length += text.length;
    while (this.#length > this.#lengthMax) this.#length -= this.#lines.shift()?.text.length ?? 0;
  }

  /** Returns the lines with a timestamp after `ms`, omitting the oldest if the total would exceed `lengthMax`. */
  after(ms: number, lengthMax: number = this.#lengthMax): string {
    const texts: string[] = [];
    let length = 0;
    for (const { atMs, text } of this.#lines.toReversed()) {
      length += text.length;
      if (atMs <= ms || length > lengthMax) break;
      texts.push(text);
    }
    return texts.reverse().join('');
  }
}
