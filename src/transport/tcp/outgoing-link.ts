/**
 * The connection from this node to one peer. It is opened again whenever it ends, until the node
 * stops.
 *
 * Each message is written once, to the connection that is open at that time. If that connection
 * fails, the message is lost, and is never written to the next one. So no message arrives twice.
 */

import type { Socket } from 'node:net';
import { withOtherWrites } from '../../common/end-of-turn.ts';
import { messageOf } from '../../common/message-of.ts';
import { writeNow } from '../../common/write-now.ts';
import { nextFraction, type Random } from '../../raft/index.ts';
import type { Cancel, Clock } from '../../replica/index.ts';
import { type Frame, FrameReader, frame, frameHeader, headerBytes, writeFrames } from './frames.ts';
import { type Address, connectTo, helloBody, maxHelloBytes, shown } from './hello.ts';
import {
  closingMs,
  firstRetryMs,
  helloTimeoutMs,
  maxRetryMs,
  pingIntervalMs,
  silenceMs,
  type TcpLimits,
  type TcpNetworkOptions,
  type TcpObserver,
} from './options.ts';

export interface OutgoingLinkOptions {
  readonly from: string;
  readonly to: string;
  readonly cluster: string;
  readonly life: string;
  readonly isDurable: boolean;
  readonly about: TcpNetworkOptions['about'];
  /** Read for each connection, because the peer may move. */
  readonly address: () => Address;
  /** Read for each connection, because certificates expire. */
  readonly tls: () => TcpNetworkOptions['tls'];
  readonly limits: TcpLimits;
  readonly clock: Clock;
  readonly random: Random;
  readonly observer: TcpObserver;
  /** Messages were lost. New ones can be sent. */
  readonly onLost: () => void;
}

/** Messages that fit are copied here for one write, which costs less than several. */
const joined = Buffer.allocUnsafeSlow(64 * 1024);

export class OutgoingLink {
  readonly #options: OutgoingLinkOptions;
  #socket: Socket | null = null;
  #isWelcome = false;
  #isClosed = false;
  /** Messages were lost since `onLost` was last called. */
  #hasLost = false;
  /** The messages of this turn. */
  #unsent: Uint8Array[] = [];
  #unsentBytes = 0;
  /** The number of checks in a row without any data from the peer. */
  #silentLooks = 0;
  #retryMs = firstRetryMs;
  #cancelTimer: Cancel = () => {};

  constructor(options: OutgoingLinkOptions) {
    this.#options = options;
    this.#connect();
  }

  send(message: Uint8Array): void {
    const { limits, observer, to } = this.#options;
    const socket = this.#socket;
    if (message.length > limits.maxMessageBytes) return observer.onMessageLost?.(to, 'tooLong');
    if (socket === null || !this.#isWelcome) {
      this.#hasLost = true;
      return;
    }
    if (
      socket.writableLength + this.#unsentBytes + headerBytes + message.length >
      limits.maxWaitingBytes
    ) {
      this.#hasLost = true;
      return observer.onMessageLost?.(to, 'waiting');
    }
    if (this.#unsent.length === 0) withOtherWrites(() => this.#flush(socket), process.nextTick);
    this.#unsent.push(message);
    this.#unsentBytes += headerBytes + message.length;
  }

  /** Sends all messages of one turn together. */
  #flush(socket: Socket): void {
    // What was for an earlier connection is lost.
    if (this.#socket !== socket || this.#unsent.length === 0) return;
    const messages = this.#unsent;
    this.#unsent = [];
    const isShort = this.#unsentBytes <= joined.length;
    this.#unsentBytes = 0;
    if (isShort) writeNow(socket, joined, writeFrames(joined, 'message', messages));
    else {
      socket.cork();
      for (const message of messages) {
        socket.write(frameHeader('message', message.length));
        socket.write(message);
      }
      socket.uncork();
    }
    // There is no `drain` after a write that the system takes at once.
    if (this.#hasLost && !socket.writableNeedDrain) this.#caughtUp();
  }

  /** Connects at once, because the peer has just connected to this node and so must be running. */
  retryNow(): void {
    if (this.#isClosed || this.#socket !== null) return;
    this.#cancelTimer();
    this.#retryMs = firstRetryMs;
    this.#connect();
  }

  /** Closes the connection after the last messages, for example a transfer of leadership. */
  close(): Promise<void> {
    this.#isClosed = true;
    this.#cancelTimer();
    const socket = this.#socket;
    const wasWelcome = this.#isWelcome;
    if (socket !== null) this.#flush(socket);
    this.#socket = null;
    return new Promise((resolve) => {
      if (socket === null || socket.destroyed) return resolve();
      const cancel = this.#options.clock.after(closingMs, () => socket.destroy());
      socket.on('close', () => {
        cancel();
        resolve();
      });
      if (wasWelcome) socket.end(() => socket.destroy());
      else socket.destroy();
    });
  }

  #connect(): void {
    const { address, from, to, cluster, life, isDurable, about, clock } = this.#options;
    const tls = this.#options.tls();
    const socket = connectTo(address(), tls);
    this.#socket = socket;
    this.#isWelcome = false;
    const reader = new FrameReader(maxHelloBytes);
    let reason = 'the connection was closed';
    socket.on(tls === undefined ? 'connect' : 'secureConnect', () => {
      socket.setNoDelay(true);
      socket.write(frame('hello', helloBody({ cluster, from, to, life, isDurable, about })));
    });
    socket.on('data', (chunk: Buffer) => {
      try {
        reader.push(chunk, (received) => this.#take(socket, received));
      } catch (error) {
        socket.destroy(error as Error);
      }
    });
    socket.on('drain', () => this.#caughtUp());
    socket.on('error', (error) => {
      reason = messageOf(error);
    });
    socket.on('close', () => {
      if (this.#socket === socket) this.#ended(reason);
    });
    this.#cancelTimer = clock.after(helloTimeoutMs, () => {
      socket.destroy(new Error(`no welcome in ${helloTimeoutMs} ms`));
    });
  }

  #take(socket: Socket, { kind, body }: Frame): void {
    const { clock, observer, to } = this.#options;
    if (this.#socket !== socket) return;
    this.#silentLooks = 0;
    switch (kind) {
      case 'welcome':
        this.#isWelcome = true;
        this.#retryMs = firstRetryMs;
        this.#cancelTimer();
        this.#cancelTimer = clock.every(pingIntervalMs, () => this.#keepAlive(socket));
        observer.onConnected?.(to);
        return this.#caughtUp();
      case 'pong':
        return;
      case 'refused': {
        const reason = shown(Buffer.from(body).toString());
        // Frequent attempts would not help.
        this.#retryMs = maxRetryMs;
        observer.onRefused?.(to, reason);
        socket.destroy(new Error(`not welcome: ${reason}`));
        return;
      }
      default:
        socket.destroy(new Error(`a ${kind} from the node that was called`));
    }
  }

  /**
   * Sends pings, because a connection whose other end has vanished can look open for many minutes.
   * It counts checks instead of time, because a process that was stopped has not listened
   * meanwhile.
   */
  #keepAlive(socket: Socket): void {
    const silentMs = this.#silentLooks++ * pingIntervalMs;
    if (silentMs >= silenceMs) socket.destroy(new Error(`no answer for ${silentMs} ms`));
    else if (socket.writableLength === 0) socket.write(frame('ping'));
  }

  #caughtUp(): void {
    if (!this.#hasLost) return;
    this.#hasLost = false;
    this.#options.onLost();
  }

  #ended(reason: string): void {
    const { clock, random, observer, to } = this.#options;
    this.#socket = null;
    this.#hasLost = true;
    this.#isWelcome = false;
    this.#unsent = [];
    this.#unsentBytes = 0;
    this.#cancelTimer();
    observer.onDisconnected?.(to, reason);
    if (this.#isClosed) return;
    const waitMs = this.#retryMs * (0.5 + nextFraction(random) / 2);
    this.#retryMs = Math.min(2 * this.#retryMs, maxRetryMs);
    this.#cancelTimer = clock.after(waitMs, () => this.#connect());
  }
}
