/** Writes the frames of one connection to a peer, and records their sizes in the lane's meter. */

import type { Socket } from 'node:net';
import { deferSend } from '../../../common/end-of-turn.ts';
import type { Clock } from '../../../replica/index.ts';
import type { SendingMeter } from '../lane-meter.ts';
import { type FrameKind, frame, frameHeader, frames, headerBytes } from './frames.ts';
import { PacedWriter } from './paced-writer.ts';

/** A batch of messages up to this total size is copied into one buffer. Larger batches are written without copying. */
const maxJoinedBytes = 64 * 1024;

export class OutgoingLane {
  readonly socket: Socket;
  /** The number of consecutive keepalive intervals without any data from the peer. */
  silentPolls = 0;
  readonly #writer: PacedWriter;
  readonly #meter: SendingMeter;
  readonly #onFlushed: () => void;
  /** The messages queued in this event loop turn. */
  #unsent: Uint8Array[] = [];
  #unsentBytes = 0;

  constructor(socket: Socket, clock: Clock, meter: SendingMeter, onFlushed: () => void) {
    this.socket = socket;
    this.#writer = new PacedWriter(socket, clock);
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

  /** Writes a frame of the handshake, in small packets. */
  writeFrame(kind: FrameKind, body: Uint8Array): void {
    this.#writer.writeInPieces(frame(kind, body));
    this.#meter.recordWritten(headerBytes + body.length);
  }

  /** Writes a hello frame in packets that are as large as possible, to test whether these arrive. */
  writePaddedHello(body: Uint8Array): void {
    this.#write(frame('hello', body));
  }

  /** Ends the connection after all that was written. */
  end(): void {
    this.#writer.flush();
    this.socket.end(() => this.socket.destroy());
  }

  ping(nowMs: number): void {
    this.#write(frame('ping'));
    this.#meter.recordPing(nowMs);
  }

  #write(bytes: Uint8Array): void {
    this.#writer.write(bytes);
    this.#meter.recordWritten(bytes.length);
  }
}
