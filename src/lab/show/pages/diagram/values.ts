/** A deduplicated, size-limited table of the JSON values that the diagram's encoded columns refer to by index. */

/** Values with longer JSON are truncated, because log commands can be arbitrarily large. */
const maxValueChars = 4000;

/** The maximum total length of all values, as JSON. */
const maxChars = 24_000_000;

/** The placeholder that replaces new values once the table has reached its total size limit. */
const omittedPlaceholder = '(omitted: the page reached its size limit)';

export class ValueTable {
  readonly list: unknown[] = [];
  readonly #positions = new Map<string, number>();
  #chars = 0;
  /** The number of values that were truncated or omitted. */
  truncatedCount = 0;

  /** Stores a value if it is new, and returns its index. */
  add(value: unknown): number {
    const text = JSON.stringify(value) ?? 'null';
    const known = this.#positions.get(text);
    if (known !== undefined) return known;
    if (text.length > maxValueChars) {
      this.truncatedCount++;
      return this.#keep(`${text.slice(0, maxValueChars)}… (${text.length} characters in total)`);
    }
    if (this.#chars > maxChars) {
      this.truncatedCount++;
      return this.#keep(omittedPlaceholder);
    }
    this.#chars += text.length;
    return this.#keep(value ?? null, text);
  }

  #keep(value: unknown, text: string = JSON.stringify(value)): number {
    const known = this.#positions.get(text);
    if (known !== undefined) return known;
    this.#positions.set(text, this.list.length);
    return this.list.push(value) - 1;
  }
}
