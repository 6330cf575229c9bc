/**
 * Limits how many large commands are sent at a time. Small commands do not wait, so they are not
 * delayed much on the links and in the log, however many large ones there are.
 */

/** Commands up to this size, in bytes, are sent immediately and are cheap to retransmit. */
export const lightBytes = 1024;

/** The maximum command size of each queue, in bytes. A command waits only behind commands in the same queue. */
const queueLimits = [16 * 1024, 128 * 1024, Number.POSITIVE_INFINITY];

/** 0 for a small command, 1 for a medium one, and 2 for a large one. */
export const sizeClassOf = (bytes: number): number =>
  queueLimits.findIndex((limit) => bytes <= limit);

/** The maximum number of bytes in flight per queue. One command is always allowed, whatever its size. */
const maxBytes = 2 * 1024 * 1024;

interface Sized {
  readonly bytes: number;
}

export class SendQueues<Item extends Sized> {
  readonly #queues = queueLimits.map(() => new Queue<Item>());

  /**
   * Whether the item may be sent now. If so, it counts as in flight until `end`. Otherwise it joins its queue and may
   * ask again.
   */
  take(item: Item): boolean {
    return item.bytes <= lightBytes || this.#queueOf(item).take(item);
  }

  /** Removes the item from its queue, whether it waits or is in flight. */
  end(item: Item): void {
    this.#queueOf(item).end(item);
  }

  #queueOf({ bytes }: Item): Queue<Item> {
    return this.#queues[sizeClassOf(bytes)] as Queue<Item>;
  }
}

class Queue<Item extends Sized> {
  readonly #given = new Set<Item>();
  #givenBytes = 0;
  /** In the order of arrival. */
  readonly #waiting = new Set<Item>();

  take(item: Item): boolean {
    if (this.#given.has(item)) return true;
    this.#waiting.add(item);
    const [first] = this.#waiting;
    const hasRoom = this.#givenBytes === 0 || this.#givenBytes + item.bytes <= maxBytes;
    if (!hasRoom || first !== item) return false;
    this.#waiting.delete(item);
    this.#given.add(item);
    this.#givenBytes += item.bytes;
    return true;
  }

  end(item: Item): void {
    this.#waiting.delete(item);
    if (this.#given.delete(item)) this.#givenBytes -= item.bytes;
  }
}
