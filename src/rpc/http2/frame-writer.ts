/** Writes frames. Those of one turn of the event loop go to the socket together. */

import { ifStillRunning } from '../timers.ts';
import { Output } from './output.ts';
import { flags, frames, maxFrameBytes } from './protocol.ts';

/** The payload of the pings by which grpc-go measures the bandwidth. (Its bdp_estimator.go) */
const probe = Buffer.of(2, 4, 16, 16, 9, 14, 7, 7);

/**
 * The answer to a probe waits until this much data has been sent. grpc-go only widens its windows when it
 * gets two thirds of one between a probe and its answer, and they begin with 64 KiB.
 */
const probeBytes = 32 * 1024;

/** Without that data, it waits once or twice this long, in milliseconds. */
const probeMs = 250;

export class FrameWriter extends Output {
  #hasNewData = false;
  /** How much data the answer to a probe still waits for; null without a probe. */
  #probeLeft: number | null = null;
  /** The probes since the timer was set, and the one before; 0 without a timer. */
  #probes = 0;

  /** Whether there was data since the last call. */
  hasNewData(): boolean {
    const hasNewData = this.#hasNewData;
    this.#hasNewData = false;
    return hasNewData;
  }

  /** Exactly `length` bytes of data must follow. */
  data(id: number, length: number, isEnd: boolean): void {
    this.#hasNewData = true;
    if (this.#probeLeft !== null) this.#probeLeft -= length;
    const end = isEnd ? flags.endStream : 0;
    if (!this.extendFrame(frames.data, end, id, length)) this.frame(frames.data, end, id, length);
  }

  /** A block of header fields, in as many frames as it needs. */
  headers(id: number, block: Uint8Array, isEnd: boolean): void {
    for (let at = 0; at === 0 || at < block.length; at += maxFrameBytes) {
      const part = block.length <= maxFrameBytes ? block : block.subarray(at, at + maxFrameBytes);
      const isLast = at + maxFrameBytes >= block.length;
      const end = at === 0 && isEnd ? flags.endStream : 0;
      const type = at === 0 ? frames.headers : frames.continuation;
      this.frame(type, end | (isLast ? flags.endHeaders : 0), id, part.length);
      this.bytes(part);
    }
  }

  settings(values: readonly (readonly [name: number, value: number])[]): void {
    this.frame(frames.settings, 0, 0, 6 * values.length);
    for (const [name, value] of values) {
      this.bytes(Uint8Array.of(0, name));
      this.uint32(value);
    }
  }

  acceptSettings(): void {
    this.frame(frames.settings, flags.ack, 0, 0);
  }

  /** Allows this much more data; on the whole connection when `id` is 0. */
  windowUpdate(id: number, credit: number): void {
    this.frame(frames.windowUpdate, 0, id, 4);
    this.uint32(credit);
  }

  reset(id: number, code: number): void {
    this.frame(frames.rstStream, 0, id, 4);
    this.uint32(code);
  }

  ping(bytes: Uint8Array, isAnswer: boolean): void {
    this.frame(frames.ping, isAnswer ? flags.ack : 0, 0, 8);
    this.bytes(bytes);
  }

  /**
   * Answers a ping. grpc-go sends a probe with the first message after each answer to one. No call waits for
   * that answer, so it leaves later and with other frames, which saves both sides work.
   */
  answerPing(bytes: Buffer, at: number): void {
    const isProbe =
      bytes.readInt32BE(at) === probe.readInt32BE(0) &&
      bytes.readInt32BE(at + 4) === probe.readInt32BE(4);
    if (!isProbe || this.#probeLeft !== null) return this.ping(bytes.subarray(at, at + 8), true);
    this.#probeLeft = probeBytes;
    if (this.#probes++ === 0) this.#watchProbe();
  }

  /** Sends a waiting answer when no probe has come for a while. On a busy connection, other frames take it along. */
  #watchProbe(): void {
    this.#probes = 1;
    ifStillRunning(probeMs, () => {
      if (this.#probes > 1) return this.#watchProbe();
      this.#probes = 0;
      if (this.#probeLeft !== null) this.#probeLeft = 0;
      this.flush();
    });
  }

  override flush(): void {
    if (this.#probeLeft !== null && this.#probeLeft <= 0) {
      this.#probeLeft = null;
      this.ping(probe, true);
    }
    super.flush();
  }

  /** @param last the last stream that was or will be handled */
  goAway(last: number, code: number, text: string): void {
    const bytes = Buffer.from(text);
    this.frame(frames.goAway, 0, 0, 8 + bytes.length);
    this.uint32(last);
    this.uint32(code);
    this.bytes(bytes);
  }
}
