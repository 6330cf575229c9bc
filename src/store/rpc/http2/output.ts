/** Collects the frames of one turn of the event loop, and writes them to the socket together. */

import type { Socket } from 'node:net';
import { ownCopy } from '../../../common/own-copy.ts';
import { acquireBlock, blockBytes, releaseBlock } from '../block-pool.ts';
import { maxQueuedBytes } from './limits.ts';
import { frameHeaderBytes, maxFrameBytes } from './protocol.ts';
import { flushSoon } from './turn-budgets.ts';

const initialBufferBytes = 2048;

/** Output beyond this size is buffered in pooled blocks. */
const maxShortBytes = 16 * 1024;

const emptyBuffer = Buffer.alloc(0);

export class Output {
  readonly #socket: Socket;
  #buffer: Buffer = emptyBuffer;
  #at = 0;
  /** The offset of the last frame in the buffer, or null if its header has already been written to the socket. */
  #frameAt: number | null = null;
  #isFlushScheduled = false;
  readonly #flush = (): void => this.flush();

  constructor(socket: Socket) {
    this.#socket = socket;
  }

  /** The number of bytes buffered here and in the socket. */
  get waitingBytes(): number {
    return this.#socket.writableLength + this.#at;
  }

  /** Whether the socket's buffer is over its limit. If so, the socket will emit `drain` later. */
  get isBusy(): boolean {
    if (this.waitingBytes <= maxQueuedBytes) return false;
    // Flush first, and count only the bytes that the kernel did not accept. A write that the kernel accepts immediately
    // emits no `drain` event.
    this.flush();
    return this.#socket.writableLength > maxQueuedBytes;
  }

  /** Writes a frame's header. Exactly `length` bytes must follow. */
  frame(type: number, flags: number, stream: number, length: number): void {
    this.#reserve(frameHeaderBytes + length);
    const buffer = this.#buffer;
    const at = this.#at;
    this.#frameAt = at;
    buffer[at] = length >>> 16;
    buffer[at + 1] = length >>> 8;
    buffer[at + 2] = length;
    buffer[at + 3] = type;
    buffer[at + 4] = flags;
    buffer[at + 5] = stream >>> 24;
    buffer[at + 6] = stream >>> 16;
    buffer[at + 7] = stream >>> 8;
    buffer[at + 8] = stream;
    this.#at = at + frameHeaderBytes;
  }

  /**
   * Extends the last frame, if it has this type and stream, has no flags, and stays within the size limit. The caller
   * must then write exactly `length` bytes. One large frame is cheaper for the peer than many small ones.
   */
  extendFrame(type: number, flags: number, stream: number, length: number): boolean {
    const at = this.#frameAt;
    if (at === null) return false;
    const frame = this.#buffer;
    if (frame[at + 3] !== type || frame[at + 4] !== 0) return false;
    const whole = frame.readUIntBE(at, 3) + length;
    if (frame.readUInt32BE(at + 5) !== stream || whole > maxFrameBytes) return false;
    frame.writeUIntBE(whole, at, 3);
    frame[at + 4] = flags;
    return true;
  }

  bytes(bytes: Uint8Array): void {
    const { length } = bytes;
    this.#reserve(length);
    const buffer = this.#buffer;
    const at = this.#at;
    // For a few bytes, a loop is cheaper than calling `set`.
    if (length > 8) buffer.set(bytes, at);
    else for (let from = 0; from < length; from++) buffer[at + from] = bytes[from] as number;
    this.#at = at + length;
  }

  uint32(value: number): void {
    this.#reserve(4);
    this.#at = this.#buffer.writeUInt32BE(value, this.#at);
  }

  #reserve(bytes: number): void {
    if (!this.#isFlushScheduled) {
      this.#isFlushScheduled = true;
      flushSoon(this.#flush);
    }
    if (this.#at + bytes > this.#buffer.length) this.#grow(bytes);
  }

  #grow(bytes: number): void {
    if (this.#isBlock()) this.#write();
    const needed = this.#at + bytes;
    const isLong = needed > maxShortBytes;
    const larger = isLong
      ? acquireBlock()
      : Buffer.allocUnsafeSlow(Math.max(needed, 2 * this.#buffer.length, initialBufferBytes));
    this.#buffer.copy(larger, 0, 0, this.#at);
    this.#buffer = larger;
  }

  flush(): void {
    this.#isFlushScheduled = false;
    if (this.#at > 0) this.#write();
  }

  /** Whether the buffer is a pooled block. All other buffers are smaller. */
  #isBlock(): boolean {
    return this.#buffer.length === blockBytes;
  }

  #write(): void {
    const buffer = this.#buffer;
    const isBlock = this.#isBlock();
    const length = this.#at;
    // Do not reuse a pooled buffer, because the socket references it until its data is sent.
    if (isBlock) this.#buffer = emptyBuffer;
    this.#at = 0;
    this.#frameAt = null;
    if (this.#socket.destroyed || !this.#socket.writable) return;
    if (!isBlock) {
      const bytes = buffer.subarray(0, length);
      const willWait = this.#socket.writableLength > 0;
      return void this.#socket.write(willWait ? ownCopy(bytes) : Buffer.from(bytes));
    }
    let isWaiting = false;
    this.#socket.write(buffer.subarray(0, length), (error) => {
      if (isWaiting && !error) releaseBlock(buffer);
    });
    // Return the buffer to the pool now if the write completed synchronously. The write callback runs only after this
    // event loop turn, which may need buffers for hundreds of other sockets.
    isWaiting = this.#socket.writableLength > 0;
    if (!isWaiting) releaseBlock(buffer);
  }
}
