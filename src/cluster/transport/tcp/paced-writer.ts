/**
 * Writes to one connection, in order. A handshake is written in pieces, each of which fits in a packet on any path, so
 * that a link can open and stay open even if its path drops large packets. Node.js cannot limit TCP's segment size.
 */

import type { Socket } from 'node:net';
import type { Clock } from '../../../replica/index.ts';

/** With the headers of IPv6, TCP and TLS, this is below IPv6's minimum MTU of 1,280 bytes. */
const pieceBytes = 1024;

/** Without a pause, the kernel would join consecutive writes into one packet. */
const pauseMs = 1;

export class PacedWriter {
  readonly #socket: Socket;
  readonly #clock: Clock;
  /** What waits for the current pause to end. A null stands for a later pause. */
  #waiting: (Uint8Array | null)[] = [];

  constructor(socket: Socket, clock: Clock) {
    this.#socket = socket;
    this.#clock = clock;
  }

  write(bytes: Uint8Array): void {
    if (this.#waiting.length === 0) this.#socket.write(bytes);
    else this.#waiting.push(bytes);
  }

  writeInPieces(bytes: Uint8Array): void {
    const wasIdle = this.#waiting.length === 0;
    for (let at = 0; at < bytes.length; at += pieceBytes) {
      if (at > 0 || !wasIdle) this.#waiting.push(null);
      this.#waiting.push(bytes.subarray(at, at + pieceBytes));
    }
    if (wasIdle) this.#writeUntilPause();
  }

  /** Writes all that waits, without pauses. */
  flush(): void {
    for (const bytes of this.#waiting.splice(0)) {
      if (bytes !== null && this.#socket.writable) this.#socket.write(bytes);
    }
  }

  #writeUntilPause(): void {
    const pause = this.#waiting.indexOf(null);
    const later = pause < 0 ? [] : this.#waiting.splice(pause).slice(1);
    this.flush();
    this.#waiting = later;
    if (later.length > 0) this.#clock.after(pauseMs, () => this.#writeUntilPause());
  }
}
