/** Which streams of a connection were ever opened. Those of a client have odd numbers. */

import { maxRememberedResets } from './limits.ts';
import { ConnectionFault, errors, maxStreamId } from './protocol.ts';

export class StreamIds {
  readonly #isServer: boolean;
  /** Servers open none. */
  #next: number;
  #lastRemote = 0;
  /** How many streams of this side may be open at once. */
  maxOpen: number = Number.POSITIVE_INFINITY;
  readonly #resets = new Set<number>();

  constructor(isServer: boolean, first = 1) {
    this.#isServer = isServer;
    this.#next = first;
  }

  /** The last one that the other side has opened. */
  get lastRemote(): number {
    return this.#lastRemote;
  }

  /** Whether this side can open another stream while `open` streams are open. */
  areLeft(open: number): boolean {
    return open < this.maxOpen && this.#next <= maxStreamId;
  }

  take(): number {
    const id = this.#next;
    this.#next += 2;
    return id;
  }

  /**
   * The other side opens a stream.
   *
   * @throws ConnectionFault when it cannot open this one
   */
  addRemote(id: number): void {
    if (!this.#isServer || this.isOwn(id)) {
      throw new ConnectionFault(errors.protocolError, `HEADERS on stream ${id}`);
    }
    if (id <= this.#lastRemote) {
      throw new ConnectionFault(errors.streamClosed, 'HEADERS after the end');
    }
    this.#lastRemote = id;
  }

  isOwn(id: number): boolean {
    return (id % 2 === 0) === this.#isServer;
  }

  /** Whether a side has ever opened this stream. */
  wasOpened(id: number): boolean {
    return this.isOwn(id) ? id < this.#next : id <= this.#lastRemote;
  }

  /** @throws ConnectionFault unless `wasOpened` */
  checkOpened(id: number): void {
    if (this.wasOpened(id)) return;
    throw new ConnectionFault(errors.protocolError, `stream ${id} was never opened`);
  }

  /** This side has reset a stream. */
  addReset(id: number): void {
    // Own ones are known by their numbers.
    if (this.isOwn(id)) return;
    this.#resets.add(id);
    const [oldest = id] = this.#resets;
    if (this.#resets.size > maxRememberedResets) this.#resets.delete(oldest);
  }

  /** Whether what comes on a stream that is not open must be ignored: it was sent before a reset came. */
  isLate(id: number): boolean {
    return this.#resets.has(id) || (this.isOwn(id) && id < this.#next);
  }
}
