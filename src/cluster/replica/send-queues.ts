/**
 * Limits how many large commands are sent at a time. Small commands bypass the limit. Even if many large commands are
 * waiting, only a few of them can be ahead of a small command on a link or in the log.
 */

/** Commands up to this size, in bytes, are sent immediately and are cheap to retransmit. */
export const smallCommandBytes = 1024;

/**
 * Commands are assigned to queues by size. These are the largest sizes that the queues accept, in bytes. A command
 * waits only behind commands in the same queue.
 */
const queueLimits = [16 * 1024, 128 * 1024, Number.POSITIVE_INFINITY];

/** The size class of a command, as an index into `queueLimits`: 0 for the smallest commands, 2 for the largest. */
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
   * Whether the item may be sent now. If so, it counts as in flight until `end` is called. Otherwise it keeps a place
   * in the queue, and the caller must try again later.
   */
  tryAcquire(item: Item): boolean {
    return item.bytes <= smallCommandBytes || this.#queueOf(item).tryAcquire(item);
  }

  /** Removes an item from its queue. The item may be in flight, or still waiting to be sent. */
  end(item: Item): void {
    this.#queueOf(item).end(item);
  }

  #queueOf({ bytes }: Item): Queue<Item> {
    return this.#queues[sizeClassOf(bytes)] as Queue<Item>;
  }
}

class Queue<Item extends Sized> {
  readonly #inFlight = new Set<Item>();
  #inFlightBytes = 0;
  /** The items waiting to be sent, in order of arrival. */
  readonly #waiting = new Set<Item>();

  tryAcquire(item: Item): boolean {
    if (this.#inFlight.has(item)) return true;
    this.#waiting.add(item);
    const [first] = this.#waiting;
    const hasCapacity = this.#inFlightBytes === 0 || this.#inFlightBytes + item.bytes <= maxBytes;
    if (!hasCapacity || first !== item) return false;
    this.#waiting.delete(item);
    this.#inFlight.add(item);
    this.#inFlightBytes += item.bytes;
    return true;
  }

  end(item: Item): void {
    this.#waiting.delete(item);
    if (this.#inFlight.delete(item)) this.#inFlightBytes -= item.bytes;
  }
}
