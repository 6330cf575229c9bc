/** Writes the frames of one connection to a peer, and records their sizes in the lane's meter. */

import type { Socket } from 'node:net';
import { deferSend } from '../../../common/end-of-turn.ts';
import type { SendingMeter } from '../lane-meter.ts';
import { type FrameKind, frame, frameHeader, frames, headerBytes } from './frames.ts';

/** A batch of messages up to this total size is copied into one buffer. Larger batches are written without copying. */
const maxJoinedBytes = 64 * 1024;

export class OutgoingLane {
  readonly socket: Socket;
  /** The number of consecutive keepalive intervals without any data from the peer. */
  silentPolls = 0;
  readonly #meter: SendingMeter;
  readonly #onFlushed: () => void;
  /** The messages queued in this event loop turn. */
  #unsent: Uint8Array[] = [];
  #unsentBytes = 0;

  constructor(socket: Socket, meter: SendingMeter, onFlushed: () => void) {
    this.socket = socket;
    this.#meter = meter;
    this.#onFlushed = onFlushed;
  }

  /** The bytes that are still buffered in this process. */
  get bufferedBytes(): number {
    return this.socket.writableLength + this.#unsentBytes;
  }

  /** Queues a message. All messages of one event loop turn are written to the socket together. */
  send(message: Uint8Array): void {
    if (this.#unsent.length === 0) deferSend(() => this.flush());
    this.#unsent.push(message);
    this.#unsentBytes += headerBytes + message.length;
  }

  flush(): void {
    const { socket } = this;
    const messages = this.#unsent;
    const isShort = this.#unsentBytes <= maxJoinedBytes;
    this.#unsent = [];
    this.#unsentBytes = 0;
    if (messages.length === 0 || !socket.writable) return;
    if (isShort) this.#write(frames('message', messages));
    else {
      socket.cork();
      for (const message of messages) {
        this.#write(frameHeader('message', message.length));
        this.#write(message);
      }
      socket.uncork();
    }
    this.#onFlushed();
  }

  /** Writes a frame of the handshake at once. */
  writeFrame(kind: FrameKind, body: Uint8Array): void {
    this.#write(frame(kind, body));
  }

  ping(nowMs: number): void {
    this.#write(frame('ping'));
    this.#meter.recordPing(nowMs);
  }

  #write(bytes: Uint8Array): void {
    this.socket.write(bytes);
    this.#meter.recordWritten(bytes.length);
  }
}
