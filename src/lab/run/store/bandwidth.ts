/** The bandwidth of one direction of a link. Its connections share it evenly, as those of TCP do. */

import { Transform } from 'node:stream';
import type { Clock } from '../../../replica/index.ts';

/** A connection sends for this long, and then the next one has its turn. In milliseconds. */
const turnMs = 10;

export class Bandwidth {
  readonly #clock: Clock;
  readonly #bytesPerSecond: () => number | null;
  /** The time at which all scheduled bytes have been sent. */
  #freeMs = 0;

  /** @param bytesPerSecond the present limit, or null without one */
  constructor(clock: Clock, bytesPerSecond: () => number | null) {
    this.#clock = clock;
    this.#bytesPerSecond = bytesPerSecond;
  }

  /** A stream for one connection. It takes no more bytes than it passes on, so the sender's buffers fill. */
  share(): Transform {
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
