/** One stream of a connection: a request and its answer. */

// Not the global one, because the fake timers of a program's test would hold all data back.
import { setImmediate } from 'node:timers';
import { giveBack } from '../blocks.ts';
import type { FrameWriter } from './frame-writer.ts';
import type { Headers } from './header-table.ts';
import { errors, maxFrameBytes, maxWindowBytes, StreamFault } from './protocol.ts';
import type { SendWindow } from './send-window.ts';

/** Receives what the other side sends on a stream. */
export interface StreamReceiver {
  /** Headers after the first ones: a server's answer, or trailers. */
  onHeaders?(headers: Headers): void;
  /** Data, between `from` and `to`. The bytes are valid during the call only. */
  onData(bytes: Buffer, from: number, to: number): void;
  /** The other side has sent everything. */
  onEnd(): void;
  /** The stream has ended before its time, and nothing can be sent any more. */
  onReset(code: number): void;
}

/** The connection of a stream. */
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
  /** How much data the other side takes now. A change of its settings may make it negative. */
  sendWindow: number;
  /** How much data it may send before it gets credit. */
  receiveWindow: number;
  isRemoteClosed = false;
  isLocalClosed = false;
  /** Whether the other side is told to stop sending when this side has ended. */
  resetsWhenDone = false;
  /** What `content-length` has announced, less what has come; null without one. */
  expectedBytes: number | null = null;
  /** The memory that its connection has counted for it. */
  bytes = 0;
  /** Whether the stream has ever had data that could not be sent at once, in one frame. */
  hasQueued = false;
  /** Data that waits for the windows, or for the socket. */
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

  /** How much data was neither sent nor handed to the operating system. */
  get waitingBytes(): number {
    return this.#waitingBytes + this.#connection.output.waitingBytes;
  }

  /** @param isEnd whether nothing follows */
  sendHeaders(headers: Headers, isEnd = false): void {
    if (this.isLocalClosed) return;
    this.#connection.sendHeaders(this.id, headers, isEnd);
    if (isEnd) this.#closeLocal();
  }

  /**
   * Sends data of this length, which is a head and further parts, and copies it. False when the windows
   * do not allow that now.
   */
  sendNow(length: number, head: Uint8Array, parts: readonly Uint8Array[]): boolean {
    const { sendWindow, output } = this.#connection;
    const isWaiting = this.#waiting.length > 0 || this.#isEnding || this.isLocalClosed;
    const most = Math.min(this.sendWindow, sendWindow.left, maxFrameBytes);
    if (isWaiting || length > most) return false;
    this.sendWindow -= length;
    sendWindow.left -= length;
    output.data(this.id, length, false);
    output.bytes(head);
    for (let at = 0; at < parts.length; at++) output.bytes(parts[at] as Uint8Array);
    return true;
  }

  /**
   * Sends data as soon as the windows allow it. The caller must not change the bytes. If they are a block,
   * it is given back.
   */
  sendData(bytes: Uint8Array): void {
    if (this.isLocalClosed || this.#isEnding || bytes.length === 0) return;
    this.hasQueued = true;
    this.#waiting.push(bytes);
    this.#countWaiting(bytes.length);
    this.pump();
  }

  /** Ends this side of the stream after all data, with trailers or without. */
  end(trailers: Headers | null = null): void {
    if (this.isLocalClosed || this.#isEnding) return;
    this.#isEnding = true;
    this.#trailers = trailers;
    this.pump();
  }

  /** Sends what the windows and the socket allow, and not much more than `mostBytes`. */
  pump(mostBytes: number = Number.POSITIVE_INFINITY): void {
    const connection = this.#connection;
    if (this.#waiting.length > 0 && !this.#sendWaiting(mostBytes))
      return connection.sendWindow.wait(this);
    if (!this.#isEnding || this.isLocalClosed) return;
    if (this.#trailers !== null) connection.sendHeaders(this.id, this.#trailers, true);
    else connection.output.data(this.id, 0, true);
    this.#closeLocal();
  }

  /** Returns whether nothing waits any more. */
  #sendWaiting(mostBytes: number): boolean {
    const { sendWindow, output } = this.#connection;
    const waiting = this.#waiting;
    let sent = 0;
    for (let bytes = 0; sent < waiting.length && bytes < mostBytes; ) {
      const next = waiting[sent] as Uint8Array;
      const most = Math.min(this.sendWindow, sendWindow.left, maxFrameBytes);
      if (most <= 0 || output.isBusy) break;
      const part = next.length <= most ? next : next.subarray(0, most);
      if (part === next) sent++;
      else waiting[sent] = next.subarray(most);
      bytes += part.length;
      this.#countWaiting(-part.length);
      this.sendWindow -= part.length;
      sendWindow.left -= part.length;
      const isLast = this.#isEnding && this.#trailers === null && sent === waiting.length;
      output.data(this.id, part.length, isLast);
      output.bytes(part);
      if (part === next) giveBack(part);
      if (isLast) this.#closeLocal();
    }
    // All at once, because each removal from a long array moves everything behind.
    if (sent > 0) waiting.splice(0, sent);
    return waiting.length === 0;
  }

  #countWaiting(bytes: number): void {
    this.#waitingBytes += bytes;
    this.#connection.sendWindow.waitingBytes += bytes;
  }

  /** @throws StreamFault when the window becomes too large */
  addCredit(bytes: number): void {
    this.sendWindow += bytes;
    if (this.sendWindow > maxWindowBytes) {
      throw new StreamFault(errors.flowControlError, 'the window of a stream is too large');
    }
  }

  /** Ends the stream at once. The receiver hears nothing more. */
  reset(code: number = errors.cancel): void {
    if (this.isLocalClosed && this.isRemoteClosed) return;
    this.receiver = null;
    this.drop();
    this.#connection.sendReset(this.id, code);
  }

  /** Drops what waits, because the stream has ended. */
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
    // The peer's end may have come already.
    setImmediate(() => {
      if (!this.isRemoteClosed) this.reset(errors.noError);
    });
  }
}
