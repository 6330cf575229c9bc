/**
 * Limits the bandwidth in one direction of a link. All connections on the link share it evenly, as TCP connections
 * would.
 */

import { Transform } from 'node:stream';
import type { Clock } from '../../../src/replica/index.ts';

/** The time slice of a connection, in milliseconds. Connections send in round-robin order. */
const turnMs = 10;

export class Bandwidth {
  readonly #clock: Clock;
  readonly #bytesPerSecond: () => number | null;
  /** The time at which all scheduled bytes have been sent. */
  #freeMs = 0;

  /** @param bytesPerSecond returns the current limit, or null if there is none */
  constructor(clock: Clock, bytesPerSecond: () => number | null) {
    this.#clock = clock;
    this.#bytesPerSecond = bytesPerSecond;
  }

  /** Returns a throttled stream for one connection. It applies backpressure, so the sender's buffers fill. */
  createStream(): Transform {
    const stream = new Transform({
      transform: (chunk: Buffer, _, done) => this.#send(stream, chunk, done),
    });
    return stream;
  }

  #send(stream: Transform, rest: Buffer, done: () => void): void {
    if (rest.length === 0 || stream.destroyed) return done();
    const rate = this.#bytesPerSecond();
    if (rate === null) {
      stream.push(rest);
      return done();
    }
    const part = rest.subarray(0, Math.ceil((rate * turnMs) / 1000));
    const nowMs = this.#clock.now();
    this.#freeMs = Math.max(this.#freeMs, nowMs) + (1000 * part.length) / rate;
    this.#clock.after(this.#freeMs - nowMs, () => {
      stream.push(part);
      this.#send(stream, rest.subarray(part.length), done);
    });
  }
}
