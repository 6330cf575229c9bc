/** Incoming connections. A node accepts messages from its peers only. */

import { createServer as createTcpServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer, Server as TlsServer } from 'node:tls';
import { interned } from '../../common/interned.ts';
import { messageOf } from '../../common/message-of.ts';
import { onData } from '../../common/on-data.ts';
import type { Cancel, Clock } from '../../replica/index.ts';
import { type Frame, FrameFault, FrameReader, frame } from './frames.ts';
import { type Address, type Hello, maxHelloBytes, parseHello, shown } from './hello.ts';
import {
  closingMs,
  helloTimeoutMs,
  maxStrangers,
  pingIntervalMs,
  silenceMs,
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
  readonly clock: Clock;
  readonly observer: TcpObserver;
  readonly introduction: TcpNetworkOptions['introduction'];
  readonly admit: TcpNetworkOptions['admit'];
  readonly isPeer: (name: string) => boolean;
  /** A peer has connected and was accepted. */
  readonly onWelcomed: (peer: string) => void;
  /** The bytes are valid during the call only. */
  readonly receive: (from: string, message: Uint8Array) => void;
}

/** A peer's connection, and the earlier runs of that peer. */
interface Caller {
  socket: Socket;
  life: string;
  readonly earlierLives: string[];
  /** The number of checks in a row without any data from the peer. */
  silentLooks: number;
  answeredAtMs: number;
}

/** Includes peers, strangers, and connections whose TLS handshake is not complete. */
const maxConnections = 2048;

/** The number of earlier runs to remember for each peer. */
const maxEarlierLives = 16;

export class Callers {
  readonly #options: CallersOptions;
  readonly #servers: Server[] = [];
  /** All open connections, including those whose TLS handshake is not complete. */
  readonly #sockets = new Set<Socket>();
  readonly #callers = new Map<string, Caller>();
  readonly #stopWatching: Cancel;
  #strangers = 0;

  private constructor(options: CallersOptions) {
    this.#options = options;
    this.#stopWatching = options.clock.every(pingIntervalMs, () => this.#dropSilentPeers());
  }

  /** @throws Error when the certificates cannot be used */
  renewTls(tls: NonNullable<TcpNetworkOptions['tls']>): void {
    for (const server of this.#servers) {
      if (server instanceof TlsServer) server.setSecureContext(tls);
    }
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

  async #listen({ host, port }: Address): Promise<void> {
    const server = this.#createServer();
    try {
      await new Promise<void>((resolve, reject) => {
        server.once('error', reject);
        server.listen(port, host, () => resolve());
      });
    } catch (error) {
      throw new Error(`cannot listen at ${host}:${port}: ${messageOf(error)}`, { cause: error });
    }
    server.on('error', () => {}); // of single connections: their callers try again
    this.#servers.push(server);
  }

  #createServer(): Server {
    const { tls } = this.#options;
    const onCall = (socket: Socket): void => this.#called(socket);
    const server =
      tls === undefined
        ? createTcpServer({ noDelay: true }, onCall)
        : createTlsServer(
            {
              rejectUnauthorized: true,
              ...tls,
              requestCert: true,
              handshakeTimeout: helloTimeoutMs,
            },
            onCall,
          );
    server.maxConnections = maxConnections;
    server.on('connection', (socket: Socket) => {
      this.#sockets.add(socket);
      socket.on('close', () => this.#sockets.delete(socket));
    });
    return server;
  }

  /** Closes the connection of a node that is no peer any more. */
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
    const { clock, observer } = this.#options;
    // An error of the other side. 'close' follows.
    socket.on('error', () => {});
    if (this.#strangers >= maxStrangers) {
      observer.onTurnedAway?.(null, `${maxStrangers} callers have not said who they are`);
      socket.destroy();
      return;
    }
    this.#strangers++;
    let caller: { readonly name: string; readonly state: Caller } | null = null;
    let cancel: Cancel = () => {};
    const { remoteAddress, remotePort } = socket;
    const turnAway = (reason: string): void => {
      const from = `${reason} (a caller from ${remoteAddress} port ${remotePort})`;
      observer.onTurnedAway?.(caller?.name ?? null, from);
      socket.end(frame('refused', new TextEncoder().encode(reason)));
      // Not at once, because unread data would make TCP drop the reason that was just sent.
      cancel();
      cancel = clock.after(closingMs, () => socket.destroy());
    };
    cancel = clock.after(helloTimeoutMs, () => turnAway('no hello in time'));
    const reader = new FrameReader(maxHelloBytes);
    const take = (received: Frame): void => {
      if (socket.writableEnded) return;
      if (caller !== null) return this.#take(caller.name, received);
      if (received.kind === 'question') {
        return void this.#introduce(socket, received).catch((error) => turnAway(messageOf(error)));
      }
      const hello = this.#check(received);
      caller = { name: interned(hello.from), state: this.#takePlaceOf(hello, socket) };
      cancel();
      this.#strangers--;
      reader.maxBodyBytes = this.#options.maxMessageBytes;
    };
    onData(socket, (chunk, length) => {
      if (socket.writableEnded) return;
      try {
        reader.push(chunk, take, length);
        if (caller !== null) this.#heard(caller.state, socket);
      } catch (error) {
        turnAway(messageOf(error));
      }
    });
    socket.on('close', () => {
      cancel();
      if (caller === null) this.#strangers--;
    });
  }

  /**
   * The caller may not know the whole name of the cluster yet.
   *
   * @throws Error saying why the question is refused
   */
  async #introduce(socket: Socket, { body }: Frame): Promise<void> {
    const { introduction } = this.#options;
    if (introduction === undefined) throw new Error('this node answers no questions');
    parseHello(body);
    socket.end(frame('answer', new TextEncoder().encode(await introduction())));
  }

  /** @throws Error saying why the caller is refused */
  #check({ kind, body }: Frame): Hello {
    const { id, cluster, isPeer, admit } = this.#options;
    if (kind !== 'hello') throw new FrameFault(`a ${kind} before a hello`);
    const hello = parseHello(body);
    if (hello.cluster !== cluster) {
      const [own, other] = [shown(cluster), shown(hello.cluster)];
      throw new Error(`this is the cluster "${own}", and not "${other}"`);
    }
    if (hello.to !== id) throw new Error(`this is node ${id}, and not ${shown(hello.to)}`);
    admit?.(hello.from, hello.about ?? null);
    if (!isPeer(hello.from)) {
      throw new Error(`${shown(hello.from)} is no peer of ${id}, which was not told its address`);
    }
    return hello;
  }

  /**
   * Replaces the peer's previous connection, which may belong to a run that has crashed. A run that
   * was replaced cannot come back: if it tries, two processes use the same name. A node that lost
   * its data in a restart is refused too.
   */
  #takePlaceOf({ from, life, isDurable }: Hello, socket: Socket): Caller {
    const nowMs = this.#options.clock.now();
    const known = this.#callers.get(from);
    if (known !== undefined && known.life !== life && !isDurable) {
      throw new Error(
        `${from} was here before, and has kept nothing of what it promised: a node that is in ` +
          'memory must not come back under its name',
      );
    }
    if (known?.earlierLives.includes(life)) {
      throw new Error(`another process goes by the name ${from}, and came later`);
    }
    const earlierLives = known?.earlierLives ?? [];
    if (known !== undefined && known.life !== life) earlierLives.push(known.life);
    if (earlierLives.length > maxEarlierLives) earlierLives.shift();
    known?.socket.destroy();
    const caller = { socket, life, earlierLives, silentLooks: 0, answeredAtMs: nowMs };
    this.#callers.set(from, caller);
    socket.write(frame('welcome'));
    this.#options.onWelcomed(from);
    return caller;
  }

  #take(from: string, { kind, body }: Frame): void {
    if (kind === 'message') return this.#options.receive(from, body);
    if (kind !== 'ping') throw new FrameFault(`a ${kind} from a caller`);
  }

  /** Sends a pong from time to time while data arrives, even only a part of a long message. */
  #heard(caller: Caller, socket: Socket): void {
    const nowMs = this.#options.clock.now();
    caller.silentLooks = 0;
    // A caller that does not read the answers gets no more of them.
    if (nowMs - caller.answeredAtMs < pingIntervalMs / 2 || socket.writableLength > 0) return;
    caller.answeredAtMs = nowMs;
    socket.write(frame('pong'));
  }

  /** Closes silent connections. An idle peer still sends pings; a vanished one does not. */
  #dropSilentPeers(): void {
    for (const caller of this.#callers.values()) {
      if (caller.silentLooks++ * pingIntervalMs >= 2 * silenceMs) caller.socket.destroy();
    }
  }
}
