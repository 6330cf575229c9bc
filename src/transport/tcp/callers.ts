/**
 * Accepts inbound connections, and delivers messages from known peers only.
 *
 * Rejection messages are sent to the dialing node (the "caller"), and released versions classify them by their wording.
 * Do not change the phrases that src/store/server/net/fault-codes.ts matches.
 */

import { randomBytes } from 'node:crypto';
import { createServer as createTcpServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer, type TLSSocket, Server as TlsServer } from 'node:tls';
import { interned } from '../../common/interned.ts';
import { messageOf } from '../../common/message-of.ts';
import { addressText, listenAt, remoteHostOf } from '../../common/socket-address.ts';
import type { Cancel, Clock } from '../../replica/index.ts';
import type { Checkpoint, Gate } from '../gate.ts';
import { GreetingChanges } from '../greeting-changes.ts';
import { type Pong, ReceivingMeter } from '../lane-meter.ts';
import { foreignProtocol, handshakeFault } from './faults.ts';
import { type Frame, FrameFault, FrameReader, frame, headerBytes, pongFrame } from './frames.ts';
import {
  type Address,
  type Hello,
  type Join,
  maxHelloBytes,
  parseHello,
  parseJoin,
  shown,
} from './hello.ts';
import { judgeCallers, type Verdicts } from './judge-callers.ts';
import {
  closingMs,
  maxHelloTimeoutMs,
  maxStrangers,
  pingIntervalMs,
  type TcpNetworkOptions,
  type TcpObserver,
} from './options.ts';

export interface CallersOptions {
  readonly id: string;
  readonly cluster: string;
  /** Where to listen. */
  readonly addresses: readonly Address[];
  readonly tls: TcpNetworkOptions['tls'];
  readonly maxMessageBytes: number;
  /** Includes peers, unidentified clients, and connections whose TLS handshake is not complete. */
  readonly maxConnections: number | undefined;
  readonly clock: Clock;
  readonly observer: TcpObserver;
  readonly introduction: TcpNetworkOptions['introduction'];
  readonly admit: TcpNetworkOptions['admit'];
  readonly gate: Gate | undefined;
  readonly isPeer: (name: string) => boolean;
  /** A peer has connected and was accepted. */
  readonly onWelcomed: (peer: string) => void;
  /** The silence after which a peer counts as gone. */
  readonly silenceMs: (peer: string) => number;
  /** A long message from a peer arrives slowly. */
  readonly onSlow: (peer: string) => void;
  /** The bytes are valid only until this callback returns. */
  readonly receive: (from: string, message: Uint8Array) => void;
}

/** A peer's inbound connections, and the IDs of its current and earlier incarnations. */
interface Caller {
  readonly name: string;
  /** The main lane. */
  readonly socket: Socket;
  /** The token that a bulk lane must send to join. */
  readonly token: string;
  bulk: Socket | null;
  readonly checkpoint: Checkpoint | undefined;
  readonly changes: GreetingChanges;
  readonly life: string;
  readonly earlierLives: string[];
  /** The number of checks in a row without any data from the peer. */
  silentLooks: number;
}

const defaultMaxConnections = 2048;

/** The number of earlier incarnations to remember for each peer. */
const maxEarlierLives = 16;

export class Callers {
  readonly #options: CallersOptions;
  readonly #servers: Server[] = [];
  /** All open connections, including those whose TLS handshake is not complete. */
  readonly #sockets = new Set<Socket>();
  readonly #callers = new Map<string, Caller>();
  readonly #stopWatching: Cancel;
  #strangers = 0;
  #tls: TcpNetworkOptions['tls'];

  private constructor(options: CallersOptions) {
    this.#options = options;
    this.#tls = options.tls;
    this.#stopWatching = options.clock.every(pingIntervalMs, () => this.#dropSilentPeers());
  }

  /** @throws Error when the certificates cannot be used */
  renewTls(tls: NonNullable<TcpNetworkOptions['tls']>): void {
    for (const server of this.#servers) {
      if (server instanceof TlsServer) server.setSecureContext(tls);
    }
    this.#tls = tls;
  }

  /** @throws Error when an address cannot be used */
  static async listen(options: CallersOptions): Promise<Callers> {
    const callers = new Callers(options);
    try {
      for (const address of options.addresses) await callers.#listen(address);
    } catch (error) {
      await callers.close();
      throw error;
    }
    return callers;
  }

  async #listen(address: Address): Promise<void> {
    const server = this.#createServer(address.isPlain ? undefined : this.#options.tls);
    try {
      await listenAt(server, address);
    } catch (error) {
      throw new Error(`cannot listen at ${addressText(address)}: ${messageOf(error)}`, {
        cause: error,
      });
    }
    server.on('error', () => {}); // These errors affect single connections, and the peers redial.
    this.#servers.push(server);
  }

  #createServer(tls: TcpNetworkOptions['tls']): Server {
    const server =
      tls === undefined
        ? createTcpServer({ noDelay: true }, (socket) => this.#called(socket))
        : this.#createTlsServer(tls);
    server.maxConnections = this.#options.maxConnections ?? defaultMaxConnections;
    server.on('connection', (socket: Socket) => {
      this.#sockets.add(socket);
      socket.on('close', () => this.#sockets.delete(socket));
    });
    return server;
  }

  /** Verifies clients after the handshake, because Node.js would drop a bad certificate without reporting why. */
  #createTlsServer(tls: NonNullable<TcpNetworkOptions['tls']>): Server {
    const requestCert = tls.requestCert !== false;
    const server = createTlsServer(
      { ...tls, requestCert, rejectUnauthorized: false, handshakeTimeout: maxHelloTimeoutMs },
      (socket) => {
        if (verdictOf === null) this.#called(socket);
        else void this.#examine(socket, verdictOf);
      },
    );
    const isChecked = requestCert && tls.rejectUnauthorized !== false;
    const verdictOf = isChecked ? judgeCallers(server, () => this.#tls ?? tls) : null;
    server.on('tlsClientError', (error, socket) => {
      const fault = handshakeFault(error);
      if (fault !== null) this.#noteTurnedAway(socket, fault.message, null, { cause: fault });
      // Node.js leaves the socket open after a handshake timeout.
      socket.destroy();
    });
    return server;
  }

  /**
   * Verifies the client certificate. From an untrusted client, only the claimed name in the first chunk is read, and
   * the connection does not count against `maxUnidentifiedConnections`.
   */
  async #examine(socket: TLSSocket, verdictOf: Verdicts): Promise<void> {
    const cancel = this.#options.clock.after(maxHelloTimeoutMs, () => socket.destroy());
    socket.on('error', () => {});
    socket.on('close', cancel);
    const reason = await verdictOf(socket);
    if (socket.destroyed) return;
    if (reason === null) {
      cancel();
      return this.#called(socket);
    }
    socket.once('data', (chunk: Buffer) => {
      this.#noteTurnedAway(socket, reason, claimedName(chunk));
      socket.end(frame('refused', Buffer.from(reason)));
    });
  }

  #noteTurnedAway(
    socket: Socket,
    reason: string,
    name: string | null,
    {
      peer = null,
      about,
      cause,
    }: { peer?: string | null; about?: string | undefined; cause?: Error } = {},
  ): void {
    const host = remoteHostOf(socket) ?? 'an unknown host';
    const port = socket.remotePort === undefined ? '' : ` port ${socket.remotePort}`;
    const told = `${shown(reason)} (a caller from ${host}${port})`;
    this.#options.observer.onTurnedAway?.(peer, told, about, {
      host,
      name,
      ...(cause && { cause }),
    });
  }

  /** Closes the connection of a node that is no longer a peer. */
  drop(peer: string): void {
    this.#callers.get(peer)?.socket.destroy();
    this.#callers.delete(peer);
  }

  async close(): Promise<void> {
    this.#stopWatching();
    for (const socket of this.#sockets) socket.destroy();
    const closed = (server: Server): Promise<void> =>
      new Promise((resolve) => server.close(() => resolve()));
    await Promise.all(this.#servers.map(closed));
  }

  #called(socket: Socket): void {
    const { clock, gate } = this.#options;
    // Socket errors are handled by the 'close' event that follows.
    socket.on('error', () => {});
    if (this.#strangers >= maxStrangers) {
      this.#noteTurnedAway(socket, `too many unidentified connections (${maxStrangers})`, null);
      socket.destroy();
      return;
    }
    this.#strangers++;
    let caller: Caller | null = null;
    let hello: Hello | undefined;
    let checkpoint: Checkpoint | undefined;
    let cancel: Cancel = () => {};
    const turnAway = (reason: string): void => {
      checkpoint?.close();
      const known = { peer: caller?.name ?? null, about: hello?.about };
      this.#noteTurnedAway(socket, reason, hello?.from ?? null, known);
      socket.end(frame('refused', new TextEncoder().encode(reason)));
      // Delay the close, because closing with unread data resets the connection and could lose the reason just sent.
      cancel();
      cancel = clock.after(closingMs, () => socket.destroy());
    };
    cancel = clock.after(maxHelloTimeoutMs, () =>
      turnAway('timed out waiting for the hello frame'),
    );
    const reader = new FrameReader(maxHelloBytes);
    const meter = new ReceivingMeter(clock.now());
    const arrival = { bytes: 0, hasPing: false, hasEnd: false, isUnfinished: false };
    const accept = (accepted: Caller): void => {
      caller = accepted;
      cancel();
      this.#strangers--;
      reader.maxBodyBytes = this.#options.maxMessageBytes;
    };
    const take = (received: Frame): void => {
      if (socket.writableEnded) return;
      arrival.hasEnd = true;
      if (caller !== null) {
        if (received.kind === 'ping') arrival.hasPing = true;
        else this.#take(caller, received);
        return;
      }
      if (received.kind === 'join') return accept(this.#join(parseJoin(received.body), socket));
      if (received.kind === 'question') {
        return void this.#introduce(socket, received).catch((error) => turnAway(messageOf(error)));
      }
      if (received.kind !== 'hello')
        throw new FrameFault(`unexpected ${received.kind} frame before hello`);
      hello = parseHello(received.body);
      this.#checkNames(hello);
      // Pass handshakes of unknown nodes to the gate too, because this node may have lost its own member list.
      checkpoint = gate?.watch(hello.from, {
        isOutgoing: false,
        tell: (greeting) => void socket.write(frame('greeting', Buffer.from(greeting))),
        refuse: turnAway,
        onOpen: () => {},
      });
      checkpoint?.hear(hello.credentials ?? null);
      accept(this.#takePlaceOf(hello, socket, checkpoint));
    };
    socket.on('data', (chunk: Buffer) => {
      if (socket.writableEnded) return;
      try {
        arrival.hasPing = false;
        arrival.hasEnd = false;
        reader.push(chunk, take);
        arrival.bytes = chunk.length;
        arrival.isUnfinished = reader.isUnfinished;
        const pong = meter.noteArrival(arrival, clock.now());
        if (caller !== null) this.#heard(caller, socket, pong);
      } catch (error) {
        turnAway((caller === null ? foreignProtocol(chunk) : null) ?? messageOf(error));
      }
    });
    socket.on('close', () => {
      cancel();
      checkpoint?.close();
      if (caller === null) this.#strangers--;
      else if (socket === caller.socket) this.#ended(caller);
    });
  }

  #ended(caller: Caller): void {
    caller.bulk?.destroy();
    if (this.#callers.get(caller.name) === caller)
      this.#options.observer.onCallEnded?.(caller.name);
  }

  /** @throws Error when the main lane of this bulk lane is gone */
  #join({ from, token }: Join, socket: Socket): Caller {
    const caller = this.#callers.get(from);
    if (caller?.token !== token || caller.bulk !== null || !caller.socket.writable) {
      throw new Error(`the bulk connection of ${shown(from)} matches no open main connection`);
    }
    caller.bulk = socket;
    return caller;
  }

  /**
   * Answers a discovery request. The cluster name is not checked, because the client may not know all of it yet.
   *
   * @throws Error saying why the request is refused
   */
  async #introduce(socket: Socket, { body }: Frame): Promise<void> {
    const { introduction } = this.#options;
    if (introduction === undefined) throw new Error('this node does not support member discovery');
    parseHello(body);
    socket.end(frame('answer', new TextEncoder().encode(await introduction())));
  }

  /** @throws Error saying why the connection is refused */
  #checkNames(hello: Hello): void {
    const { id, cluster, admit } = this.#options;
    if (hello.cluster !== cluster) {
      const [own, other] = [shown(cluster), shown(hello.cluster)];
      throw new Error(`this is the cluster "${own}", and not "${other}"`);
    }
    if (hello.to !== id) throw new Error(`this is node ${id}, and not ${shown(hello.to)}`);
    admit?.(hello.from, hello.about ?? null);
  }

  /**
   * Registers a peer's connection, replacing its previous one, which may belong to a crashed incarnation. Rejects an
   * earlier incarnation while a later one is connected, because two processes then use the same name. Also rejects an
   * in-memory node that has restarted.
   *
   * @throws Error saying why the connection is refused
   */
  #takePlaceOf(hello: Hello, socket: Socket, checkpoint: Checkpoint | undefined): Caller {
    const { id, observer, isPeer, onWelcomed } = this.#options;
    const { from, life, isDurable, about } = hello;
    if (!isPeer(from)) {
      throw new Error(`${shown(from)} is no peer of ${id}, which was not told its address`);
    }
    const known = this.#callers.get(from);
    if (known !== undefined && known.life !== life && !isDurable) {
      throw new Error(
        `${from} has restarted, and has lost its term, vote and log: an in-memory ` +
          'node must not restart under the same name',
      );
    }
    if (known?.socket.writable && known.earlierLives.includes(life)) {
      throw new Error(`another process goes by the name ${from}, and connected more recently`);
    }
    const earlierLives = known?.earlierLives.filter((earlier) => earlier !== life) ?? [];
    if (known !== undefined && known.life !== life) earlierLives.push(known.life);
    if (earlierLives.length > maxEarlierLives) earlierLives.shift();
    known?.socket.destroy();
    known?.bulk?.destroy();
    const [name, token] = [interned(from), randomBytes(16).toString('hex')];
    const caller: Caller = {
      name,
      socket,
      token,
      bulk: null,
      checkpoint,
      changes: new GreetingChanges(),
      life,
      earlierLives,
      silentLooks: 0,
    };
    this.#callers.set(from, caller);
    socket.write(frame('welcome', Buffer.from(token)));
    observer.onWelcomed?.(from, about);
    onWelcomed(from);
    return caller;
  }

  /** @throws Error saying why the connection is refused */
  #take({ name, checkpoint, changes }: Caller, { kind, body }: Frame): void {
    if (kind === 'message') {
      if (checkpoint?.isOpen !== false) this.#options.receive(name, body);
    } else if (kind === 'greeting') checkpoint?.hear(Buffer.from(body).toString());
    else if (kind === 'change') checkpoint?.hear(changes.decode(body));
    else throw new FrameFault(`unexpected ${kind} frame on an inbound connection`);
  }

  /** Handles the arrival of any data, even a part of a long message. */
  #heard(caller: Caller, socket: Socket, pong: Pong | null): void {
    caller.silentLooks = 0;
    if (pong === null) return;
    // Skip the pong if the peer has not read the previous ones.
    if (socket.writable && socket.writableLength === 0) socket.write(pongFrame(pong));
    if (pong.isSlow && caller.checkpoint?.isOpen !== false) this.#options.onSlow(caller.name);
  }

  /** Closes silent connections. An idle peer still sends pings; a vanished one does not. */
  #dropSilentPeers(): void {
    for (const caller of this.#callers.values()) {
      const silentMs = caller.silentLooks++ * pingIntervalMs;
      if (silentMs >= 2 * this.#options.silenceMs(caller.name)) caller.socket.destroy();
    }
  }
}

function claimedName(chunk: Buffer): string | null {
  try {
    return parseHello(chunk.subarray(headerBytes)).from;
  } catch {
    return null;
  }
}
