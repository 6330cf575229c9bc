/**
 * The two ends of a lane, as far as they measure it. The receiver says in each pong how many bytes it has
 * got. So the sender learns its round trips and its backlog, including what waits in the kernel's buffers.
 * Neither end knows sockets, so the simulator uses them too.
 */

import { pingIntervalMs } from './tcp/options.ts';

/** What the receiver of a lane tells its sender. */
export interface Pong {
  /** All that has arrived over this connection. */
  readonly receivedBytes: number;
  /** A long message is arriving slowly. */
  readonly isSlow: boolean;
}

/** The most pings to remember. Later ones are not timed. */
const maxPings = 1024;

export class SendingMeter {
  #writtenBytes = 0;
  #receivedBytes = 0;
  /** The pings without a pong, oldest first: where each ends in the stream, and when it was written. */
  readonly #pings: { readonly endBytes: number; readonly atMs: number }[] = [];

  get receivedBytes(): number {
    return this.#receivedBytes;
  }

  get waitingBytes(): number {
    return this.#writtenBytes - this.#receivedBytes;
  }

  /** The age of the oldest ping without a pong. */
  waitedMs(nowMs: number): number {
    return nowMs - (this.#pings[0]?.atMs ?? nowMs);
  }

  noteWritten(bytes: number): void {
    this.#writtenBytes += bytes;
  }

  /** The last bytes that were written are a ping. */
  notePing(nowMs: number): void {
    if (this.#pings.length < maxPings)
      this.#pings.push({ endBytes: this.#writtenBytes, atMs: nowMs });
  }

  /** Returns the round trip of the oldest ping that this pong answers, or null. */
  notePong({ receivedBytes }: Pong, nowMs: number): number | null {
    this.#receivedBytes = Math.min(receivedBytes, this.#writtenBytes);
    const count = this.#pings.findLastIndex(({ endBytes }) => endBytes <= receivedBytes) + 1;
    const [oldest] = this.#pings.splice(0, count);
    return oldest === undefined ? null : nowMs - oldest.atMs;
  }
}

/** Pieces of a message that arrive closer together than this count as one, in milliseconds. */
const pieceMs = 10;

/** A message in up to this many pieces may only have met a busy process. */
const quickPieces = 3;

/** The time between pongs while a message arrives slowly, in milliseconds. */
const slowPongMs = 50;

/** What a chunk of a stream has brought. */
export interface Arrival {
  readonly bytes: number;
  readonly hasPing: boolean;
  /** Whether a frame has ended in it. */
  readonly hasEnd: boolean;
  /** Whether it ends within a frame. */
  readonly isUnfinished: boolean;
}

export class ReceivingMeter {
  #receivedBytes = 0;
  /** Of the unfinished frame. */
  #pieces = 0;
  #pieceAtMs = 0;
  #pongAtMs: number;

  constructor(nowMs: number) {
    this.#pongAtMs = nowMs;
  }

  /** Returns the pong that is due, or null. */
  noteArrival({ bytes, hasPing, hasEnd, isUnfinished }: Arrival, nowMs: number): Pong | null {
    this.#receivedBytes += bytes;
    if (hasEnd) this.#pieces = 0;
    if (isUnfinished && (this.#pieces === 0 || nowMs - this.#pieceAtMs >= pieceMs)) {
      this.#pieces++;
      this.#pieceAtMs = nowMs;
    }
    const isSlow = this.#pieces > quickPieces;
    if (!hasPing && nowMs - this.#pongAtMs < (isSlow ? slowPongMs : pingIntervalMs / 2))
      return null;
    this.#pongAtMs = nowMs;
    return { receivedBytes: this.#receivedBytes, isSlow };
  }
}
