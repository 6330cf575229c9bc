/**
 * The link from this node to one peer, with one connection per lane. The handshake runs on the main lane. The bulk lane
 * joins afterwards. If either connection closes, both are reopened, until the node stops.
 *
 * Each message is written once, to a connection that is open at that time. If that connection
 * fails, the message is lost, and is never written to the next one. So no message arrives twice.
 *
 * A path that drops only large packets (an MTU black hole) carries heartbeats but no entries, so it would keep a leader
 * that cannot commit. If a link ends while its bulk connection is stuck, the next hello is padded. The link
 * stays closed until large packets pass, or until the node needs it, and the layers above handle it like any broken link.
 */

import { ConnectionError, connectionErrorCodeOf } from '../../../common/connection-error.ts';
import { messageOf } from '../../../common/message-of.ts';
import { tooOldError } from '../../../common/too-old.ts';
import { nextFraction, type Random } from '../../../raft/index.ts';
import type { Cancel, Clock } from '../../../replica/index.ts';
import type { Checkpoint, Gate } from '../gate.ts';
import { HandshakeDeltas } from '../handshake-deltas.ts';
import type { LinkMeter } from '../link-meter.ts';
import type { Lane } from '../network.ts';
import { blackHoleError, dialErrorOf, isUnanswered, timeoutErrorOf } from './errors.ts';
import { type Frame, FrameReader, headerBytes, parsePong } from './frames.ts';
import {
  type Address,
  connectTo,
  helloBody,
  joinBody,
  maxHelloBytes,
  sanitizeForLog,
} from './hello.ts';
import {
  closeTimeoutMs,
  firstRetryMs,
  helloPaddingBytes,
  helloTimeoutMs,
  maxClosedPortRetryMs,
  maxHelloTimeoutMs,
  maxRetryMs,
  pingIntervalMs,
  type TcpLimits,
  type TcpNetworkOptions,
  type TcpObserver,
} from './options.ts';
import { OutgoingLane } from './outgoing-lane.ts';
import { parseRejection } from './rejection.ts';

export interface OutgoingLinkOptions {
  readonly from: string;
  readonly to: string;
  readonly cluster: string;
  readonly incarnation: string;
  readonly isDurable: boolean;
  readonly about: TcpNetworkOptions['about'];
  readonly gate: Gate | undefined;
  /** Returns the peer's address. It is called for each new connection, because the address may change. */
  readonly address: () => Address;
  /** Returns the TLS options. It is called for each new connection, because certificates may be rotated. */
  readonly tls: () => TcpNetworkOptions['tls'];
  readonly limits: TcpLimits;
  readonly clock: Clock;
  readonly random: Random;
  readonly observer: TcpObserver;
  readonly meter: LinkMeter;
  /** Called after messages were dropped, once the link can send again. */
  readonly onLost: () => void;
  /** Called while a large transfer to the peer makes slow progress. */
  readonly onAlive: () => void;
  /** Called when the meter may have new measurements. */
  readonly onMeasured: () => void;
  /** Whether to open the link even if it carries only small packets. */
  readonly isNeeded: () => boolean;
}

export class OutgoingLink {
  readonly #options: OutgoingLinkOptions;
  #main: OutgoingLane | null = null;
  /** Null until the peer has accepted the main lane. */
  #bulk: OutgoingLane | null = null;
  /** The identity check of the current connection; undefined without a gate. */
  #checkpoint: Checkpoint | undefined;
  #hasPeerHandshake = false;
  #isAccepted = false;
  #isClosed = false;
  /** Messages were lost since `onLost` was last called. */
  #hasLost = false;
  /** Whether the next hello frame is padded, because the bulk connection was last seen stuck. */
  #isPadded = false;
  #retryMs = firstRetryMs;
  #helloTimeoutMs = helloTimeoutMs;
  #helloAtMs = 0;
  #cancelTimer: Cancel = () => {};
  /** See `Links.rejection`. */
  rejection: string | null = null;

  constructor(options: OutgoingLinkOptions) {
    this.#options = options;
    this.#connect();
  }

  get meter(): LinkMeter {
    return this.#options.meter;
  }

  get isConnected(): boolean {
    return this.#isAccepted;
  }

  get #isOpen(): boolean {
    return this.#isAccepted && this.#checkpoint?.isOpen !== false;
  }

  get #lanes(): OutgoingLane[] {
    return [this.#main, this.#bulk].filter((lane) => lane !== null);
  }

  send(message: Uint8Array, preferredLane: Lane): void {
    const { limits, observer, to } = this.#options;
    const lane = (preferredLane === 'bulk' ? this.#bulk : null) ?? this.#main;
    if (message.length > limits.maxMessageBytes) return observer.onMessageLost?.(to, 'tooLong');
    if (lane === null || !this.#isOpen) {
      this.#hasLost = true;
      return;
    }
    // Cap the counted size, because a message near or above the buffer limit could otherwise never be sent.
    const countedBytes = Math.min(headerBytes + message.length, limits.maxWaitingBytes / 2);
    if (lane.bufferedBytes + countedBytes > limits.maxWaitingBytes) {
      this.#hasLost = true;
      return observer.onMessageLost?.(to, 'waiting');
    }
    lane.send(message);
  }

  /** Connects at once, because the peer has moved, or has just connected to this node. */
  retryNow(): void {
    if (this.#isClosed || this.#main !== null) return;
    this.#cancelTimer();
    this.#retryMs = firstRetryMs;
    this.#connect();
  }

  /** Flushes the queued messages, such as a final leadership transfer, and then closes the connections. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#cancelTimer();
    const lanes = this.#lanes;
    for (const lane of lanes) lane.flush();
    // Send a final identity handshake with this node's last log position. The peer can then detect if this node later
    // restarts from an older copy of its data directory.
    const last =
      this.#isAccepted && this.#hasPeerHandshake ? this.#checkpoint?.greeting() : undefined;
    if (last !== undefined) this.#main?.writeFrame('greeting', Buffer.from(last));
    this.#main = null;
    this.#bulk = null;
    this.#checkpoint?.close();
    await Promise.all(lanes.map((lane) => this.#end(lane)));
  }

  #end(lane: OutgoingLane): Promise<void> {
    const { socket } = lane;
    return new Promise((resolve) => {
      if (socket.destroyed) return resolve();
      const cancel = this.#options.clock.after(closeTimeoutMs, () => socket.destroy());
      socket.on('close', () => {
        cancel();
        resolve();
      });
      if (this.#isAccepted && socket.writableCorked === 0) lane.end();
      else socket.destroy();
    });
  }

  #connect(): void {
    const { from, to, cluster, incarnation, isDurable, about, gate, clock } = this.#options;
    const lane = this.#openLane('main', () => {
      const credentials = checkpoint?.greeting();
      const hello = { cluster, from, to, incarnation, isDurable, about, credentials };
      if (this.#isPadded) lane.writePaddedHello(helloBody(hello, helloPaddingBytes));
      else lane.writeFrame('hello', helloBody(hello));
      this.#helloAtMs = clock.now();
    });
    const { socket } = lane;
    const deltas = new HandshakeDeltas();
    const checkpoint = gate?.watch(to, {
      isOutgoing: true,
      tell: (handshake) => {
        if (this.#bulk === null) lane.writeFrame('greeting', Buffer.from(handshake));
        else lane.writeFrame('change', deltas.encode(handshake));
      },
      refuse: (rejection) => void socket.destroy(rejection),
      onOpen: () => this.#reportLossIfWritable(),
    });
    this.#main = lane;
    this.#checkpoint = checkpoint;
    this.#hasPeerHandshake = false;
    this.#isAccepted = false;
    this.#awaitWelcome(lane);
  }

  /** Closes the connection if the peer does not answer in time, or if its padding is no longer useful. */
  #awaitWelcome({ socket }: OutgoingLane): void {
    const { clock, isNeeded } = this.#options;
    const timeoutMs = this.#helloTimeoutMs;
    const cancelTimeout = clock.after(timeoutMs, () => {
      // If TCP connected but the reply timed out, the link may just be slow, so allow more time on the next attempt.
      if (!socket.connecting) this.#helloTimeoutMs = Math.min(2 * timeoutMs, maxHelloTimeoutMs);
      const isBlackHole = this.#isPadded && !socket.connecting;
      socket.destroy(isBlackHole ? blackHoleError() : timeoutErrorOf(socket, timeoutMs));
    });
    const cancelPolling = clock.every(pingIntervalMs, () => {
      if (!this.#isPadded || !isNeeded()) return;
      this.#isPadded = false;
      this.#retryMs = firstRetryMs;
      socket.destroy(blackHoleError());
    });
    this.#cancelTimer = () => {
      cancelTimeout();
      cancelPolling();
    };
  }

  /**
   * Opens the second connection, for bulk data. The peer does not reply to the `join` frame, so messages can be sent as
   * soon as the connection is established and any certificate is verified.
   */
  #join(token: string): void {
    const lane = this.#openLane('bulk', () => lane.socket.uncork());
    lane.socket.cork();
    lane.writeFrame('join', joinBody({ from: this.#options.from, token }));
    this.#bulk = lane;
  }

  #openLane(name: Lane, onOpen: () => void): OutgoingLane {
    const { address, tls, gate, meter, clock } = this.#options;
    const socket = connectTo(address(), tls(), () => {
      socket.setNoDelay(true);
      onOpen();
    });
    // Report lost messages after each flush too, because a write that the kernel accepts at once causes no `drain`.
    const lane = new OutgoingLane(socket, clock, meter.lanes[name], () =>
      this.#reportLossIfWritable(),
    );
    const isCurrent = (): boolean => lane === this.#main || lane === this.#bulk;
    const reader = new FrameReader(maxHelloBytes);
    let failure: Error | null = null;
    socket.on('data', (chunk: Buffer) => {
      lane.silentPolls = 0;
      try {
        reader.push(chunk, (received) => isCurrent() && this.#handleFrame(lane, received));
      } catch (error) {
        socket.destroy(error as Error);
      }
    });
    socket.on('drain', () => this.#reportLossIfWritable());
    socket.on('error', (error: NodeJS.ErrnoException) => {
      failure = error;
      if (gate && error.code === 'ECONNREFUSED') {
        this.#retryMs = Math.min(this.#retryMs, maxClosedPortRetryMs);
      }
    });
    socket.on('close', () => {
      if (!isCurrent()) return;
      if (!this.#isAccepted) this.#onDisconnected(dialErrorOf(socket, failure));
      else this.#onDisconnected(failure ?? new Error('the connection was closed'));
    });
    return lane;
  }

  /** @throws Error when the connection must end */
  #handleFrame(lane: OutgoingLane, { kind, body }: Frame): void {
    const { observer, to, meter, onAlive, onMeasured } = this.#options;
    const isMain = lane === this.#main;
    if (kind === 'pong') {
      if (meter.recordPong(isMain ? 'main' : 'bulk', parsePong(body))) onAlive();
      else onMeasured();
    } else if (kind === 'greeting' && isMain) {
      this.#hasPeerHandshake = true;
      this.#checkHandshake(Buffer.from(body).toString());
    } else if (kind === 'welcome' && !this.#isAccepted) {
      this.#onAccepted(lane, Buffer.from(body).toString());
    } else if (kind === 'rejection' || kind === 'refused') {
      const rejection = parseRejection({ kind, body });
      // Use the maximum backoff, because the peer would most likely reject a quick retry too.
      this.#retryMs = maxRetryMs;
      if (isMain) observer.onRefused?.(to, rejection.message);
      const code = connectionErrorCodeOf(rejection);
      const message = `rejected by the peer: ${rejection.message}`;
      throw code === null ? new Error(message) : new ConnectionError(code, message);
    } else throw new Error(`unexpected ${kind} frame on an outbound connection`);
  }

  /**
   * @param token identifies the bulk connection to the peer
   * @throws Error when this node refuses the dialed node
   */
  #onAccepted(main: OutgoingLane, token: string): void {
    const { clock, observer, to, meter } = this.#options;
    // Only versions before 0.4.0 send no token.
    if (token === '') this.#refuse(tooOldError('the peer'));
    if (!this.#hasPeerHandshake) this.#checkHandshake(null);
    this.#isAccepted = true;
    this.rejection = null;
    this.#isPadded = false;
    this.#retryMs = firstRetryMs;
    this.#helloTimeoutMs = helloTimeoutMs;
    meter.recordRoundTrip(clock.now() - this.#helloAtMs);
    this.#options.onMeasured();
    this.#join(token);
    main.ping(clock.now());
    this.#cancelTimer();
    this.#cancelTimer = clock.every(pingIntervalMs, () => this.#keepAlive(main));
    observer.onConnected?.(to);
    this.#reportLossIfWritable();
  }

  /** @throws Error when the gate refuses the dialed node */
  #checkHandshake(handshake: string | null): void {
    try {
      this.#checkpoint?.hear(handshake);
    } catch (error) {
      this.#refuse(error);
    }
  }

  /** Reports why this node refuses the dialed node, and throws the error, which ends the connection. */
  #refuse(error: unknown): never {
    const { observer, to, address } = this.#options;
    const { host, port } = address();
    this.#retryMs = maxRetryMs;
    observer.onTurnedAway?.(
      to,
      `${sanitizeForLog(messageOf(error))} (dialed at ${host} port ${port})`,
    );
    throw error;
  }

  /**
   * Sends pings, because a connection whose other end has vanished can look open for many minutes.
   * Silence is counted in polls instead of elapsed time, because a suspended process could not have received replies.
   */
  #keepAlive(main: OutgoingLane): void {
    const { clock, meter, onMeasured } = this.#options;
    const bulk = this.#bulk;
    const mainMs = main.silentPolls++ * pingIntervalMs;
    const bulkMs = bulk === null ? mainMs : bulk.silentPolls++ * pingIntervalMs;
    // Decide at each poll, because the kernel may give up on the bulk connection before `isPeerDead` does.
    this.#isPadded = meter.isBulkStuck(mainMs, bulkMs);
    if (meter.isPeerDead(mainMs, bulkMs))
      main.socket.destroy(
        new ConnectionError(
          'silent',
          `no answer for ${mainMs >= meter.silenceMs ? mainMs : bulkMs} ms`,
        ),
      );
    else {
      main.ping(clock.now());
      if (meter.needsBulkPing(bulkMs)) bulk?.ping(clock.now());
    }
    onMeasured();
  }

  #reportLossIfWritable(): void {
    if (!this.#hasLost || !this.#isOpen) return;
    if (this.#lanes.some(({ socket }) => socket.writableNeedDrain)) return;
    this.#hasLost = false;
    this.#options.onLost();
  }

  #onDisconnected(cause: Error): void {
    const { clock, random, observer, to, meter } = this.#options;
    for (const { socket } of this.#lanes) socket.destroy();
    this.#main = null;
    this.#bulk = null;
    this.#checkpoint?.close();
    this.#hasLost = true;
    this.rejection = this.#isAccepted || isUnanswered(cause) ? null : messageOf(cause);
    this.#isAccepted = false;
    meter.restart();
    this.#cancelTimer();
    observer.onDisconnected?.(to, messageOf(cause), cause);
    if (this.#isClosed) return;
    const waitMs = this.#retryMs * (0.5 + nextFraction(random) / 2);
    this.#retryMs = Math.min(2 * this.#retryMs, maxRetryMs);
    this.#cancelTimer = clock.after(waitMs, () => this.#connect());
  }
}
