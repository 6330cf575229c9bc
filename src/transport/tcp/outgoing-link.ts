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
import { nextFraction, type Random } from '../../raft/index.ts';
import type { Cancel, Clock } from '../../replica/index.ts';
import type { Checkpoint, Gate } from '../gate.ts';
import { callFault, timeoutOf } from './faults.ts';
import { type Frame, FrameReader, frame, frameHeader, frames, headerBytes } from './frames.ts';
import { type Address, connectTo, helloBody, maxHelloBytes, shown } from './hello.ts';
import {
  closingMs,
  firstRetryMs,
  helloTimeoutMs,
  maxClosedPortRetryMs,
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
  readonly gate: Gate | undefined;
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

/** Messages up to this many bytes in all are copied into one buffer. Longer ones are not copied. */
const maxJoinedBytes = 64 * 1024;

export class OutgoingLink {
  readonly #options: OutgoingLinkOptions;
  #socket: Socket | null = null;
  /** Of the current connection; undefined without a gate. */
  #checkpoint: Checkpoint | undefined;
  #hasGreeting = false;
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

  get #isOpen(): boolean {
    return this.#isWelcome && this.#checkpoint?.isOpen !== false;
  }

  send(message: Uint8Array): void {
    const { limits, observer, to } = this.#options;
    const socket = this.#socket;
    if (message.length > limits.maxMessageBytes) return observer.onMessageLost?.(to, 'tooLong');
    if (socket === null || !this.#isOpen) {
      this.#hasLost = true;
      return;
    }
    // Otherwise a message near the limit, or above it, would never pass.
    const countedBytes = Math.min(headerBytes + message.length, limits.maxWaitingBytes / 2);
    if (socket.writableLength + this.#unsentBytes + countedBytes > limits.maxWaitingBytes) {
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
    const isShort = this.#unsentBytes <= maxJoinedBytes;
    this.#unsentBytes = 0;
    if (isShort) socket.write(frames('message', messages));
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

  /** Connects at once, because the peer has moved, or has just connected to this node. */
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
    // So the peer recognises every copy from before the end of this node.
    const last = wasWelcome && this.#hasGreeting ? this.#checkpoint?.greeting() : undefined;
    if (last !== undefined) socket?.write(frame('greeting', Buffer.from(last)));
    this.#socket = null;
    this.#checkpoint?.close();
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
    const { address, tls, from, to, cluster, life, isDurable, about, gate, clock } = this.#options;
    const socket = connectTo(address(), tls(), () => {
      socket.setNoDelay(true);
      const hello = {
        cluster,
        from,
        to,
        life,
        isDurable,
        about,
        credentials: checkpoint?.greeting(),
      };
      socket.write(frame('hello', helloBody(hello)));
    });
    const checkpoint = gate?.watch(to, {
      isOutgoing: true,
      tell: (greeting) => void socket.write(frame('greeting', Buffer.from(greeting))),
      refuse: (reason) => void socket.destroy(new Error(reason)),
      onOpen: () => this.#caughtUp(),
    });
    this.#socket = socket;
    this.#checkpoint = checkpoint;
    this.#hasGreeting = false;
    this.#isWelcome = false;
    const reader = new FrameReader(maxHelloBytes);
    let failure: Error | null = null;
    socket.on('data', (chunk: Buffer) => {
      try {
        reader.push(chunk, (received) => this.#take(socket, received));
      } catch (error) {
        socket.destroy(error as Error);
      }
    });
    socket.on('drain', () => this.#caughtUp());
    socket.on('error', (error: NodeJS.ErrnoException) => {
      failure = error;
      if (gate && error.code === 'ECONNREFUSED') {
        this.#retryMs = Math.min(this.#retryMs, maxClosedPortRetryMs);
      }
    });
    socket.on('close', () => {
      if (this.#socket !== socket) return;
      if (!this.#isWelcome) this.#ended(callFault(socket, failure));
      else this.#ended(failure === null ? 'the connection was closed' : messageOf(failure));
    });
    this.#cancelTimer = clock.after(helloTimeoutMs, () => {
      socket.destroy(timeoutOf(socket, helloTimeoutMs));
    });
  }

  #take(socket: Socket, { kind, body }: Frame): void {
    const { clock, observer, to } = this.#options;
    if (this.#socket !== socket) return;
    this.#silentLooks = 0;
    switch (kind) {
      case 'greeting':
        this.#hasGreeting = true;
        return this.#hear(Buffer.from(body).toString());
      case 'welcome':
        if (!this.#hasGreeting) this.#hear(null);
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

  /** @throws Error when the gate refuses the node that was called */
  #hear(greeting: string | null): void {
    const { observer, to, address } = this.#options;
    try {
      this.#checkpoint?.hear(greeting);
    } catch (error) {
      const { host, port } = address();
      this.#retryMs = maxRetryMs;
      observer.onTurnedAway?.(to, `${shown(messageOf(error))} (called at ${host} port ${port})`);
      throw error;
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
    if (!this.#hasLost || !this.#isOpen) return;
    this.#hasLost = false;
    this.#options.onLost();
  }

  #ended(reason: string): void {
    const { clock, random, observer, to } = this.#options;
    this.#socket = null;
    this.#checkpoint?.close();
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
