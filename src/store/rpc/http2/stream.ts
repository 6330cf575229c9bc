/** One stream of a connection: a request and its response. */

// Do not use the global `setImmediate`: fake timers in an application's tests replace it, which would stall all I/O.
import { setImmediate } from 'node:timers';
import { isPooled, ownCopy } from '../../../common/own-copy.ts';
import { releaseBlock } from '../block-pool.ts';
import type { FrameWriter } from './frame-writer.ts';
import type { Headers } from './header-table.ts';
import { errors, maxFrameBytes, maxWindowBytes, StreamError } from './protocol.ts';
import type { SendWindow } from './send-window.ts';

/** Receives the peer's headers and data on a stream. */
export interface StreamReceiver {
  /** Called with response headers or trailers. */
  onHeaders?(headers: Headers): void;
  /** Called with the data between `from` and `to`. The bytes are valid only until this callback returns. */
  onData(bytes: Buffer, from: number, to: number): void;
  /** Called when the peer has ended its side of the stream. */
  onEnd(): void;
  /** Called when the stream is reset or its connection is lost. Nothing can be sent afterwards. */
  onReset(code: number): void;
}

/** The interface through which a stream uses its connection. */
export interface StreamConnection {
  readonly output: FrameWriter;
  readonly sendWindow: SendWindow;
  sendHeaders(id: number, headers: Headers, isEnd: boolean): void;
  sendReset(id: number, code: number): void;
  /** One side of the stream has ended. */
  closed(stream: Stream): void;
}

export class Stream {
  readonly id: number;
  readonly #connection: StreamConnection;
  receiver: StreamReceiver | null = null;
  /** The stream's remaining send window, in bytes. A SETTINGS change can make it negative. */
  sendWindow: number;
  /** The stream's remaining receive window, in bytes. */
  receiveWindow: number;
  isRemoteClosed = false;
  isLocalClosed = false;
  /** Whether to send RST_STREAM after this side has ended, so that the peer stops sending. */
  resetsWhenDone = false;
  /** The number of body bytes still expected according to `content-length`; null without that header. */
  expectedBytes: number | null = null;
  /** The number of bytes charged to the connection's memory share for this stream. */
  bytes = 0;
  /** Whether the stream has ever had data that could not be sent at once, in one frame. */
  hasQueued = false;
  /** Data that is blocked by flow control or by socket backpressure. */
  #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  #trailers: Headers | null = null;
  #isEnding = false;

  constructor(connection: StreamConnection, id: number, sendWindow: number, receiveWindow: number) {
    this.#connection = connection;
    this.id = id;
    this.sendWindow = sendWindow;
    this.receiveWindow = receiveWindow;
  }

  /** The number of bytes queued in this stream and in the connection's output buffers. */
  get waitingBytes(): number {
    return this.#waitingBytes + this.#connection.output.waitingBytes;
  }

  /** @param isEnd whether to set END_STREAM */
  sendHeaders(headers: Headers, isEnd = false): void {
    if (this.isLocalClosed) return;
    this.#connection.sendHeaders(this.id, headers, isEnd);
    if (isEnd) this.#closeLocal();
  }

  /**
   * Fast path: copies `head` and `parts`, `length` bytes in total, into one DATA frame. Returns false, and sends
   * nothing, if they cannot be sent immediately.
   */
  sendNow(length: number, head: Uint8Array, parts: readonly Uint8Array[]): boolean {
    const { sendWindow, output } = this.#connection;
    const isWaiting = this.#waiting.length > 0 || this.#isEnding || this.isLocalClosed;
    const allowedBytes = Math.min(this.sendWindow, sendWindow.remainingBytes, maxFrameBytes);
    if (isWaiting || length > allowedBytes) return false;
    this.sendWindow -= length;
    sendWindow.remainingBytes -= length;
    output.data(this.id, length, false);
    output.bytes(head);
    for (let at = 0; at < parts.length; at++) output.bytes(parts[at] as Uint8Array);
    return true;
  }

  /**
   * Sends data as soon as flow control allows. The caller must not modify the bytes. If they are a pooled block, it is
   * released after sending.
   */
  sendData(bytes: Uint8Array): void {
    if (this.isLocalClosed || this.#isEnding || bytes.length === 0) return;
    this.hasQueued = true;
    this.#waiting.push(bytes);
    this.#countWaiting(bytes.length);
    this.pump();
    // The peer decides how long the rest waits.
    const rest = this.#waiting.at(-1);
    if (rest !== undefined && isPooled(rest))
      this.#waiting[this.#waiting.length - 1] = ownCopy(rest);
  }

  /** Ends this side of the stream after all data, with trailers or without. */
  end(trailers: Headers | null = null): void {
    if (this.isLocalClosed || this.#isEnding) return;
    this.#isEnding = true;
    this.#trailers = trailers;
    this.pump();
  }

  /** Sends queued data as far as the windows and the socket allow, stopping once `maxBytes` is reached. */
  pump(maxBytes: number = Number.POSITIVE_INFINITY): void {
    const connection = this.#connection;
    if (this.#waiting.length > 0 && !this.#sendWaiting(maxBytes))
      return connection.sendWindow.wait(this);
    if (!this.#isEnding || this.isLocalClosed) return;
    if (this.#trailers !== null) connection.sendHeaders(this.id, this.#trailers, true);
    else connection.output.data(this.id, 0, true);
    this.#closeLocal();
  }

  /** Sends queued data. Returns true if the queue is now empty. */
  #sendWaiting(maxBytes: number): boolean {
    const { sendWindow, output } = this.#connection;
    const waiting = this.#waiting;
    let sent = 0;
    for (let bytes = 0; sent < waiting.length && bytes < maxBytes;) {
      const next = waiting[sent] as Uint8Array;
      const allowedBytes = Math.min(this.sendWindow, sendWindow.remainingBytes, maxFrameBytes);
      if (allowedBytes <= 0 || output.isBusy) break;
      const part = next.length <= allowedBytes ? next : next.subarray(0, allowedBytes);
      if (part === next) sent++;
      else waiting[sent] = next.subarray(allowedBytes);
      bytes += part.length;
      this.#countWaiting(-part.length);
      this.sendWindow -= part.length;
      sendWindow.remainingBytes -= part.length;
      const isLast = this.#isEnding && this.#trailers === null && sent === waiting.length;
      output.data(this.id, part.length, isLast);
      output.bytes(part);
      if (part === next) releaseBlock(part);
      if (isLast) this.#closeLocal();
    }
    // Remove the sent items in one splice, because each removal shifts the rest of the array.
    if (sent > 0) waiting.splice(0, sent);
    return waiting.length === 0;
  }

  #countWaiting(bytes: number): void {
    this.#waitingBytes += bytes;
    this.#connection.sendWindow.waitingBytes += bytes;
  }

  /** @throws StreamError when the window becomes too large */
  addCredit(bytes: number): void {
    this.sendWindow += bytes;
    if (this.sendWindow > maxWindowBytes) {
      throw new StreamError(errors.flowControlError, 'stream flow-control window overflow');
    }
  }

  /** Resets the stream. The receiver gets no further callbacks. */
  reset(code: number = errors.cancel): void {
    if (this.isLocalClosed && this.isRemoteClosed) return;
    this.receiver = null;
    this.drop();
    this.#connection.sendReset(this.id, code);
  }

  /** Marks the stream as closed, and discards its queued data. */
  drop(): void {
    this.isLocalClosed = true;
    this.isRemoteClosed = true;
    if (this.#waiting.length === 0) return;
    this.#waiting = [];
    this.#countWaiting(-this.#waitingBytes);
  }

  #closeLocal(): void {
    this.isLocalClosed = true;
    this.#connection.closed(this);
    if (!this.resetsWhenDone) return;
    // Defer the reset, because the peer's END_STREAM may already have been received but not yet parsed.
    setImmediate(() => {
      if (!this.isRemoteClosed) this.reset(errors.noError);
    });
  }
}
