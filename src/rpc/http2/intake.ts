/** Decides when a connection reads on from the other side. */

import type { Socket } from 'node:net';
// Not the global one, because the fake timers of a program's test would hold all data back.
import { setImmediate } from 'node:timers';
import { maxTurnBytes } from './limits.ts';

export class Intake {
  readonly #socket: Socket;
  readonly #isFull: () => boolean;
  /** What has come since other work had its last turn. */
  #turnBytes = 0;

  /** @param isFull whether the other side must first read what is sent to it. Then `drain` will come */
  constructor(socket: Socket, isFull: () => boolean) {
    this.#socket = socket;
    this.#isFull = isFull;
    socket.on('drain', () => this.#resume());
  }

  #resume(): void {
    if (!this.#isFull()) this.#socket.resume();
  }

  /**
   * To be called after each chunk. Node.js reads up to 2 MB from a socket before anything else has its
   * turn. That may be tens of thousands of requests, and heartbeats would wait for all of them.
   */
  handled(chunkBytes: number): void {
    this.#turnBytes += chunkBytes;
    if (this.#isFull()) this.#socket.pause();
    else if (this.#turnBytes >= maxTurnBytes) {
      this.#turnBytes = 0;
      this.#socket.pause();
      setImmediate(() => this.#resume());
    }
  }
}
