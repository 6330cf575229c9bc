/** Decides when a connection reads on from the other side. */

import type { Socket } from 'node:net';
// Not the global one, because the fake timers of a program's test would hold all data back.
import { setImmediate } from 'node:timers';
import { maxTurnBytes, trickleBytes } from './limits.ts';
import { readBudget } from './turn-budgets.ts';

/** A chunk of up to this size, such as a ping or a lease renewal, never waits for other connections. */
const urgentBytes = 64;

export class Intake {
  readonly #socket: Socket;
  readonly #isFull: () => boolean;
  /** What has come since other work had its last turn. */
  #turnBytes = 0;
  /** The bytes received while the connection is full, minus the allowance that the peer gets for reading. */
  #excessBytes = 0;

  /** @param isFull whether the other side must first read what is sent to it. Then `drain` will come */
  constructor(socket: Socket, isFull: () => boolean) {
    this.#socket = socket;
    this.#isFull = isFull;
    socket.on('drain', () => {
      this.#excessBytes = Math.max(0, this.#excessBytes - trickleBytes);
      this.#resume();
    });
  }

  get #mustWait(): boolean {
    return this.#excessBytes > trickleBytes && this.#isFull();
  }

  #resume(): void {
    if (!this.#mustWait) this.#socket.resume();
  }

  /** Passes a chunk to `receive`, or puts it back until the next turn if connections have used up this one. */
  admit(chunk: Buffer, receive: (chunk: Buffer) => void): void {
    if (readBudget.isUsedUp && chunk.length > urgentBytes) {
      this.#socket.pause().unshift(chunk);
      return readBudget.whenRenewed(() => this.#resume());
    }
    const startMs = performance.now();
    receive(chunk);
    readBudget.spend(performance.now() - startMs);
  }

  /**
   * To be called after each chunk. Node.js reads up to 2 MB from a socket before anything else has its
   * turn. That may be tens of thousands of requests, and heartbeats would wait for all of them.
   */
  handled(chunkBytes: number): void {
    this.#turnBytes += chunkBytes;
    this.#excessBytes = this.#isFull() ? this.#excessBytes + chunkBytes : 0;
    if (this.#mustWait) this.#socket.pause();
    else if (this.#turnBytes >= maxTurnBytes) {
      this.#turnBytes = 0;
      this.#socket.pause();
      setImmediate(() => this.#resume());
    }
  }
}
