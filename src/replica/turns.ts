/**
 * Limits how many large commands are sent at a time. Small commands do not wait, so they are not
 * delayed much on the links and in the log, however many large ones there are.
 */

/** Commands up to this size are sent at once, and may be sent twice without harm; in bytes. */
export const lightBytes = 1024;

/** Large commands up to this size have a queue of their own, so that they pass larger ones; in bytes. */
export const mediumBytes: number = 16 * 1024;

/** The most bytes of a queue that are on their way at a time. One command is always allowed. */
const maxBytes = 2 * 1024 * 1024;

export class Turns<Item extends { readonly bytes: number }> {
  readonly #given = new Set<Item>();
  #givenBytes = 0;
  /** In the order of arrival. */
  readonly #waiting = new Set<Item>();

  /**
   * Whether the item may be sent now. It keeps its turn until `end`. Otherwise it joins the queue
   * and may ask again.
   */
  take(item: Item): boolean {
    if (item.bytes <= lightBytes || this.#given.has(item)) return true;
    this.#waiting.add(item);
    const [first] = this.#waiting;
    const hasRoom = this.#givenBytes === 0 || this.#givenBytes + item.bytes <= maxBytes;
    if (!hasRoom || first !== item) return false;
    this.#waiting.delete(item);
    this.#given.add(item);
    this.#givenBytes += item.bytes;
    return true;
  }

  /** Ends the item's turn, or removes it from the queue. */
  end(item: Item): void {
    this.#waiting.delete(item);
    if (this.#given.delete(item)) this.#givenBytes -= item.bytes;
  }
}
