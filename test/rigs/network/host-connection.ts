/**
 * A simulated connection from one host to another. Like `TcpNetwork`, it has a handshake, pings, and two lanes
 * (separate TCP streams for regular messages and for bulk data).
 */

import type { Checkpoint } from '../../../src/cluster/transport/gate.ts';
import type { NetworkPlace, TcpNetworkOptions } from '../../../src/cluster/transport/index.ts';
import {
  type Pong,
  ReceivingMeter,
  type SendingMeter,
} from '../../../src/cluster/transport/lane-meter.ts';
import type { LinkMeter } from '../../../src/cluster/transport/link-meter.ts';
import type { Lane } from '../../../src/cluster/transport/network.ts';
import { headerBytes, pongFrame } from '../../../src/cluster/transport/tcp/frames.ts';
import {
  firstRetryMs,
  helloPaddingBytes,
  maxClosedPortRetryMs,
  maxHelloTimeoutMs,
  maxRetryMs,
  pingIntervalMs,
} from '../../../src/cluster/transport/tcp/options.ts';
import { ConnectionError } from '../../../src/common/connection-error.ts';
import { messageOf } from '../../../src/common/message-of.ts';
import type { Cancel } from '../../../src/replica/index.ts';
import type { OnArrival, Stream, Wire } from './wire.ts';

/** The options that a host shares with `TcpNetwork`. */
export type HostOptions = Pick<TcpNetworkOptions, 'about' | 'admit' | 'introduction' | 'observer'>;

export interface Host {
  readonly address: string;
  readonly place: NetworkPlace;
  readonly options: HostOptions;
  /** The address of each peer. */
  readonly addresses: ReadonlyMap<string, string>;
  /** The link measurements, such as the round-trip time, for each peer. */
  readonly meters: ReadonlyMap<string, LinkMeter>;
  readonly connections: Set<Connection>;
}

export interface ConnectionOptions {
  readonly dialer: Host;
  readonly to: string;
  /** The address that was dialled. */
  readonly address: string;
  readonly meter: LinkMeter;
  /** Whether the hello frame is padded: see outgoing-link.ts. */
  readonly isPadded: boolean;
  /** Schedules another connection attempt after this connection has closed. */
  readonly reconnect: (retryMs: number, isPadded: boolean) => void;
}

/**
 * The typical compressed size of a handshake update. The simulator uses a constant, because real compression would make
 * runs depend on the zlib version.
 */
const handshakeUpdateBytes = 50;

/** One end of a connection. */
interface End {
  readonly host: Host;
  checkpoint: Checkpoint | undefined;
  isClosed: boolean;
}

const endAt = (host: Host): End => ({ host, checkpoint: undefined, isClosed: false });

/** The simulated TCP connection that carries one lane (main or bulk traffic). */
interface Socket {
  readonly out: Stream;
  readonly back: Stream;
  readonly sending: SendingMeter;
  readonly receiving: ReceivingMeter;
  /** The number of ping intervals since the last pong. */
  silentPolls: number;
}

export class Connection {
  readonly dialer: Host;
  readonly address: string;
  readonly #options: ConnectionOptions;
  readonly #local: End;
  #remote: End | null = null;
  readonly #sockets = new Map<Lane, Socket>();
  #stopPings: Cancel = () => {};
  #lastBulkPongMs = 0;
  #isEstablished = false;
  #isPadded: boolean;
  /** Why the connection attempt failed. */
  error: ConnectionError | null = null;
  #isBroken = false;

  constructor(options: ConnectionOptions) {
    const { dialer, to, address } = options;
    this.#options = options;
    this.dialer = dialer;
    this.address = address;
    this.#isPadded = options.isPadded;
    this.#local = endAt(dialer);
    dialer.connections.add(this);
    this.#local.checkpoint = dialer.place.gate?.watch(to, {
      isOutgoing: true,
      tell: (handshake) => this.#sendHandshake(this.#remote, handshake),
      refuse: () => this.#reject(this.#local),
      onOpen: () => dialer.place.lost(to),
    });
  }

  get acceptor(): Host | null {
    return this.#remote?.host ?? null;
  }

  /** Connects to the accepting host and starts the handshake. `out` and `back` are the two directions of the link. */
  connect(acceptor: Host, out: Wire, back: Wire): void {
    const { dialer, meter } = this.#options;
    const { clock } = dialer.place;
    const { roundTripMs } = out.link;
    const remote = endAt(acceptor);
    this.#remote = remote;
    acceptor.connections.add(this);
    // TCP's own handshake takes a round trip.
    const open = (lane: Lane): void =>
      void this.#sockets.set(lane, {
        out: out.open(acceptor.place.clock, roundTripMs),
        back: back.open(clock),
        sending: meter.lanes[lane],
        receiving: new ReceivingMeter(acceptor.place.clock.now() + roundTripMs),
        silentPolls: 0,
      });
    open('main');
    const helloAtMs = clock.now() + roundTripMs;
    const handshake = this.#local.checkpoint?.greeting() ?? null;
    const paddingBytes = this.#isPadded ? helloPaddingBytes : 0;
    this.#stopPings = clock.every(pingIntervalMs, () => this.#checkBlockedHello(helloAtMs));
    const onHello = (): void => {
      this.#accept(remote, handshake);
      this.#sendFrame(this.#local, 0, () => {
        meter.recordRoundTrip(clock.now() - helloAtMs);
        open('bulk');
        this.#begin(remote);
      });
    };
    this.#write('main', (handshake?.length ?? 0) + paddingBytes, onHello, !this.#isPadded);
  }

  /** Gives up a hello frame that is stuck in an MTU black hole. */
  #checkBlockedHello(helloAtMs: number): void {
    const { place } = this.dialer;
    if (!this.#sockets.get('main')?.out.isBlocked()) return;
    const hasOtherLink = this.dialer.connections
      .values()
      .some((it) => it.dialer === this.dialer && it.#isEstablished && !it.#isBroken);
    if (place.needsLink?.(this.#options.to, hasOtherLink)) {
      this.#isPadded = false;
      this.break(0, firstRetryMs);
    } else if (place.clock.now() - helloAtMs >= maxHelloTimeoutMs) this.break(0, maxRetryMs);
  }

  /** Detects a connection that is stuck in an MTU black hole. Other faults call `silence` instead. */
  #checkBlockedLanes(): void {
    const { meter } = this.#options;
    const sockets = [...this.#sockets.values()];
    const [mainMs = 0, bulkMs = 0] = sockets.map((socket) => socket.silentPolls++ * pingIntervalMs);
    if (!sockets.some(({ out }) => out.isBlocked()) || !meter.isPeerDead(mainMs, bulkMs)) return;
    this.#isPadded = meter.isBulkStuck(mainMs, bulkMs);
    this.break(0, firstRetryMs);
  }

  /** @throws Error with the reason if the inbound connection is rejected */
  #accept(remote: End, handshake: string | null): void {
    const { place, options, addresses } = remote.host;
    const { id, cluster } = this.dialer.place;
    const { about } = this.dialer.options;
    try {
      if (place.cluster !== cluster) throw new Error('this is another cluster');
      if (place.id !== this.#options.to) throw new Error('this is another node');
      options.admit?.(id, about ?? null);
      remote.checkpoint = place.gate?.watch(id, {
        isOutgoing: false,
        tell: (handshake) => this.#sendHandshake(this.#local, handshake),
        refuse: () => this.#reject(remote),
        onOpen: () => {},
      });
      remote.checkpoint?.hear(handshake);
      if (!addresses.has(id)) throw new Error(`${id} is no peer`);
    } catch (error) {
      options.observer?.onTurnedAway?.(null, messageOf(error), about);
      throw error;
    }
    options.observer?.onWelcomed?.(id, about);
  }

  /** Runs when the dialling host receives the handshake response. */
  #begin(remote: End): void {
    const { dialer, to, meter } = this.#options;
    const { place, options } = dialer;
    this.#isEstablished = true;
    this.#isPadded = false;
    this.#stopPings();
    this.#lastBulkPongMs = place.clock.now();
    this.#ping('main');
    this.#stopPings = place.clock.every(pingIntervalMs, () => {
      this.#checkBlockedLanes();
      this.#ping('main');
      if (meter.needsBulkPing(place.clock.now() - this.#lastBulkPongMs)) this.#ping('bulk');
      place.measured?.(to);
    });
    options.observer?.onConnected?.(to);
    if (remote.checkpoint === undefined) this.#local.checkpoint?.hear(null);
    place.lost(to);
  }

  /** Sends a message. Returns false if it was dropped because the connection is not open. */
  send(message: Uint8Array, lane: Lane): boolean {
    const [local, remote] = [this.#local, this.#remote];
    if (
      remote === null ||
      !this.#isEstablished ||
      local.isClosed ||
      local.checkpoint?.isOpen === false
    )
      return false;
    this.#write(lane, message.length, () => {
      if (remote.checkpoint?.isOpen !== false)
        remote.host.place.receive(this.dialer.place.id, message);
    });
    return !this.#isBroken;
  }

  /** Stops all delivery. Both ends detect the failure after `afterMs`. */
  break(afterMs: number, retryMs: number = maxClosedPortRetryMs): void {
    if (this.#isBroken) return;
    this.#isBroken = true;
    for (const { out } of this.#sockets.values()) out.close();
    for (const end of [this.#local, this.#remote]) {
      end?.host.place.clock.after(afterMs, () => this.#close(end, retryMs));
    }
  }

  /** Breaks the connection silently, so that both ends notice it only by a timeout. */
  silence(retryMs?: number): void {
    this.break(this.#options.meter.silenceMs, retryMs);
  }

  #sendHandshake(end: End | null, handshake: string): void {
    if (end !== null)
      this.#sendFrame(end, handshakeUpdateBytes, () => end.checkpoint?.hear(handshake));
  }

  /** Sends a frame to the given end of the connection, over the main TCP stream. */
  #sendFrame(end: End, bodyBytes: number, onDelivered: () => void): void {
    if (end === this.#remote) this.#write('main', bodyBytes, onDelivered);
    else this.#writeBack('main', headerBytes + bodyBytes, onDelivered);
  }

  #ping(lane: Lane): void {
    this.#write(lane, 0, null);
    this.#sockets.get(lane)?.sending.recordPing(this.dialer.place.clock.now());
  }

  /** Sends a frame to the accepting host. `onDelivered` is null for a ping. */
  #write(
    lane: Lane,
    bodyBytes: number,
    onDelivered: (() => void) | null,
    isInPieces = false,
  ): void {
    const [socket, remote] = [this.#sockets.get(lane), this.#remote];
    if (socket === undefined || remote === null) return;
    socket.sending.recordWritten(headerBytes + bodyBytes);
    if (this.#isBroken) return;
    const arrive: OnArrival = (bytes, hasEnd) =>
      this.#arrive(remote, () => {
        if (hasEnd) onDelivered?.();
        const arrival = { bytes, hasPing: onDelivered === null, hasEnd, isUnfinished: !hasEnd };
        const pong = socket.receiving.recordArrival(arrival, remote.host.place.clock.now());
        if (pong !== null) this.#sendPong(lane, socket, remote, pong);
      });
    socket.out.write(headerBytes + bodyBytes, arrive, isInPieces);
  }

  #sendPong(lane: Lane, socket: Socket, remote: End, pong: Pong): void {
    const { dialer, to, meter } = this.#options;
    this.#writeBack(lane, pongFrame(pong).length, () => {
      socket.silentPolls = 0;
      if (lane === 'bulk') this.#lastBulkPongMs = dialer.place.clock.now();
      if (meter.recordPong(lane, pong)) dialer.place.alive?.(to);
      else dialer.place.measured?.(to);
    });
    if (!pong.isSlow || remote.checkpoint?.isOpen === false) return;
    remote.host.meters.get(dialer.place.id)?.recordSlowTransfer();
    remote.host.place.alive?.(dialer.place.id);
  }

  #writeBack(lane: Lane, bytes: number, onDelivered: () => void): void {
    if (this.#isBroken) return;
    const back = this.#sockets.get(lane)?.back;
    back?.write(bytes, (_, hasEnd) => hasEnd && this.#arrive(this.#local, onDelivered));
  }

  /** Delivers data to one end. If `onDelivered` throws, that end rejects the connection. */
  #arrive(end: End, onDelivered: () => void): void {
    if (this.#isBroken || end.isClosed) return;
    try {
      onDelivered();
    } catch (error) {
      // A host rejects a connection by throwing a plain Error or a ConnectionError. A TypeError, say, indicates a bug.
      if ((error as Error).constructor !== Error && !(error instanceof ConnectionError))
        throw new Error(messageOf(error), { cause: error });
      this.#reject(end);
    }
  }

  #reject(end: End): void {
    const other = end === this.#local ? this.#remote : this.#local;
    this.#close(end, maxRetryMs);
    if (other !== null) this.#sendFrame(other, 0, () => this.#close(other, maxRetryMs));
  }

  #close(end: End, retryMs: number): void {
    if (end.isClosed) return;
    end.isClosed = true;
    end.checkpoint?.close();
    end.host.connections.delete(this);
    if (end !== this.#local) return;
    const { to, meter, reconnect } = this.#options;
    this.#stopPings();
    this.#sockets.get('bulk')?.out.close();
    meter.restart();
    const { observer } = end.host.options;
    if (this.#isEstablished) observer?.onDisconnected?.(to, 'closed');
    else if (this.error !== null) observer?.onDisconnected?.(to, this.error.message, this.error);
    reconnect(retryMs, this.#isPadded);
  }
}
