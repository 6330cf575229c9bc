/**
 * How much data the other side of a connection may have under way.
 *
 * What it sends beyond the link's capacity waits in the kernel's buffers, where no ping and no short call can pass it.
 * So the window begins small, and grows to what the link has been seen to carry in one round trip and `queueMs`.
 */

import { firstWindowBytes, mostWindowBytes } from './limits.ts';
import { ConnectionFault, errors, maxFrameBytes } from './protocol.ts';

/** The queue that a full window may cause, in milliseconds. It is also the room in which the window grows. */
const queueMs = 600;

/** The window allows for at least this round trip, in milliseconds, because the route may change. */
const shortestRoundTripMs = 400;

/** A later acknowledgement says that the other side was not ready, and not that it is far. */
const longestRoundTripMs = 2000;

/** More frequent credit is for an eighth of the window, because each wakes the other side. In milliseconds. */
const creditMs = 100;

export class ReceiveWindow {
  readonly #openedMs: number;
  #roundTripMs: number | null = null;
  #sizeBytes = firstWindowBytes;
  /** What the other side may send without more credit. */
  #leftBytes = firstWindowBytes;
  #renewedMs: number;
  /** What has arrived since `sinceMs`. A new sample begins after `untilMs`. */
  #sample = { bytes: 0, sinceMs: 0, untilMs: Number.NEGATIVE_INFINITY };

  /** @param nowMs when this side sends its settings */
  constructor(nowMs: number) {
    this.#openedMs = nowMs;
    this.#renewedMs = nowMs;
  }

  /** The other side has acknowledged the settings. A later round trip would include the queue that the window allows. */
  acknowledged(nowMs: number): void {
    this.#roundTripMs ??= Math.min(nowMs - this.#openedMs, longestRoundTripMs);
  }

  /** 0 until it is known. */
  get roundTripMs(): number {
    return this.#roundTripMs ?? 0;
  }

  /** @throws ConnectionFault when the data exceeds the window */
  take(bytes: number): void {
    this.#leftBytes -= bytes;
    if (this.#leftBytes < 0) {
      throw new ConnectionFault(errors.flowControlError, 'more DATA than allowed');
    }
  }

  /** On a thin link, credit is due after each full frame. It tells the sender that this side is alive. */
  isCreditDue(nowMs: number): boolean {
    const isRecent = nowMs - this.#renewedMs < creditMs;
    return this.#sizeBytes - this.#leftBytes >= (isRecent ? this.#sizeBytes / 8 : maxFrameBytes);
  }

  /** Opens the window again. Returns the credit to send. */
  renew(nowMs: number): number {
    const windowMs = Math.max(this.roundTripMs, shortestRoundTripMs) + queueMs;
    const sampleMs = windowMs / 2;
    if (nowMs >= this.#sample.untilMs) {
      // A sample includes the pause before it: after a lost packet, TCP hands over the data of seconds at once.
      this.#sample = { bytes: 0, sinceMs: this.#renewedMs, untilMs: nowMs + sampleMs };
    }
    this.#renewedMs = nowMs;
    this.#sample.bytes += this.#sizeBytes - this.#leftBytes;
    const bytesPerMs = this.#sample.bytes / Math.max(sampleMs, nowMs - this.#sample.sinceMs);
    const wantedBytes = Math.floor(bytesPerMs * windowMs);
    this.#sizeBytes = Math.min(Math.max(this.#sizeBytes, wantedBytes), mostWindowBytes);
    const credit = this.#sizeBytes - this.#leftBytes;
    this.#leftBytes = this.#sizeBytes;
    return credit;
  }
}
