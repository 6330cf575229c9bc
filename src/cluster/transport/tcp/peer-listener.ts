/** Accepts inbound connections, and delivers messages from known peers only. */

import { randomBytes } from 'node:crypto';
import { createServer as createTcpServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer, type TLSSocket, Server as TlsServer } from 'node:tls';
import { ConnectionError } from '../../../common/connection-error.ts';
import { interned } from '../../../common/interned.ts';
import { errorOf, messageOf } from '../../../common/message-of.ts';
import { formatAddress, listenOn, remoteHostOf } from '../../../common/socket-address.ts';
import type { Cancel, Clock } from '../../../replica/index.ts';
import type { Checkpoint, Gate } from '../gate.ts';
import { HandshakeDeltas } from '../handshake-deltas.ts';
import { type Pong, ReceivingMeter } from '../lane-meter.ts';
import { detectOtherProtocol, handshakeErrorOf } from './errors.ts';
import { type Frame, FrameError, FrameReader, frame, headerBytes, pongFrame } from './frames.ts';
import {
  type Address,
  claimsOf,
  type Hello,
  type Join,
  maxHelloBytes,
  parseHello,
  parseJoin,
  sanitizeForLog,
} from './hello.ts';
import {
  closeTimeoutMs,
  maxHelloTimeoutMs,
  maxUnidentifiedConnections,
  pingIntervalMs,
  type TcpNetworkOptions,
  type TcpObserver,
} from './options.ts';
import { PacedWriter } from './paced-writer.ts';
import { rejectionFrame } from './rejection.ts';
import { createClientVerifier, type VerifyClient } from './verify-clients.ts';

export interface PeerListenerOptions {
  readonly id: string;
  readonly cluster: string;
  /** Where to listen. */
  readonly addresses: readonly Address[];
  readonly tls: TcpNetworkOptions['tls'];
  readonly maxMessageBytes: number;
  /** The limit on inbound connections, including unidentified clients and incomplete TLS handshakes. */
  readonly maxConnections: number | undefined;
  readonly clock: Clock;
  readonly observer: TcpObserver;
  readonly introduction: TcpNetworkOptions['introduction'];
  readonly admit: TcpNetworkOptions['admit'];
  readonly gate: Gate | undefined;
  readonly isPeer: (name: string) => boolean;
  /** A peer has connected and was accepted. */
  readonly onWelcomed: (peer: string) => void;
  /** Returns how long a peer may be silent before it is considered dead. */
  readonly silenceMs: (peer: string) => number;
  /** Called while a large message from a peer is arriving slowly. */
  readonly onSlow: (peer: string) => void;
  /** Called for each received message. Its bytes are valid only until this callback returns. */
  readonly receive: (from: string, message: Uint8Array) => void;
}

/** A peer's inbound connections, and the IDs of its current and earlier incarnations. */
interface InboundPeer {
  readonly name: string;
  /** The peer's main connection. */
  readonly socket: Socket;
  /** The token with which the peer's bulk connection proves that it belongs to this main connection. */
  readonly token: string;
  bulk: Socket | null;
  readonly checkpoint: Checkpoint | undefined;
  readonly handshakeDeltas: HandshakeDeltas;
  readonly incarnation: string;
  readonly earlierIncarnations: string[];
  /** The number of consecutive keepalive intervals without any data from the peer. */
  silentPolls: number;
}

const defaultMaxConnections = 2048;

/** The number of earlier incarnations to remember for each peer. */
const maxEarlierIncarnations = 16;

export class PeerListener {
  readonly #options: PeerListenerOptions;
  readonly #servers: Server[] = [];
  /** All open connections, including those whose TLS handshake is not complete. */
  readonly #sockets = new Set<Socket>();
  readonly #peers = new Map<string, InboundPeer>();
  readonly #stopWatching: Cancel;
  #unidentifiedCount = 0;
  #tls: TcpNetworkOptions['tls'];

  private constructor(options: PeerListenerOptions) {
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
  static async listen(options: PeerListenerOptions): Promise<PeerListener> {
    const listener = new PeerListener(options);
    try {
      for (const address of options.addresses) await listener.#listen(address);
    } catch (error) {
      await listener.close();
      throw error;
    }
    return listener;
  }

  async #listen(address: Address): Promise<void> {
    const server = this.#createServer(address.isPlain ? undefined : this.#options.tls);
    try {
      await listenOn(server, address);
    } catch (error) {
      throw new Error(`cannot listen at ${formatAddress(address)}: ${messageOf(error)}`, {
        cause: error,
      });
    }
    server.on('error', () => {}); // These errors affect single connections, and the peers redial.
    this.#servers.push(server);
  }

  #createServer(tls: TcpNetworkOptions['tls']): Server {
    const server =
      tls === undefined
        ? createTcpServer({ noDelay: true }, (socket) => this.#onConnection(socket))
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
        if (verify === null) this.#onConnection(socket);
        else void this.#verifyCertificate(socket, verify);
      },
    );
    const isChecked = requestCert && tls.rejectUnauthorized !== false;
    const verify = isChecked ? createClientVerifier(server, () => this.#tls ?? tls) : null;
    server.on('tlsClientError', (error, socket) => {
      const fault = handshakeErrorOf(error);
      if (fault !== null) this.#reportRejection(socket, fault, null);
      // Node.js leaves the socket open after a handshake timeout.
      socket.destroy();
    });
    return server;
  }

  /**
   * Verifies the client certificate. From an untrusted client, only the claimed name in the first chunk is read, and
   * the connection does not count against `maxUnidentifiedConnections`.
   */
  async #verifyCertificate(socket: TLSSocket, verify: VerifyClient): Promise<void> {
    const cancel = this.#options.clock.after(maxHelloTimeoutMs, () => socket.destroy());
    socket.on('error', () => {});
    socket.on('close', cancel);
    const rejection = await verify(socket);
    if (socket.destroyed) return;
    if (rejection === null) {
      cancel();
      return this.#onConnection(socket);
    }
    socket.once('data', (chunk: Buffer) => {
      const { name, version } = claimsOf(chunk.subarray(headerBytes));
      this.#reportRejection(socket, rejection, name);
      socket.end(rejectionFrame(rejection, version));
    });
  }

  #reportRejection(
    socket: Socket,
    cause: Error,
    name: string | null,
    { peer = null, about }: { peer?: string | null; about?: string | undefined } = {},
  ): void {
    const host = remoteHostOf(socket) ?? 'an unknown host';
    const port = socket.remotePort === undefined ? '' : ` port ${socket.remotePort}`;
    const message = `${sanitizeForLog(messageOf(cause))} (a caller from ${host}${port})`;
    this.#options.observer.onTurnedAway?.(peer, message, about, { host, name, cause });
  }

  /** Closes the connection of a node that is no longer a peer. */
  drop(peer: string): void {
    this.#peers.get(peer)?.socket.destroy();
    this.#peers.delete(peer);
  }

  async close(): Promise<void> {
    this.#stopWatching();
    for (const socket of this.#sockets) socket.destroy();
    const closed = (server: Server): Promise<void> =>
      new Promise((resolve) => server.close(() => resolve()));
    await Promise.all(this.#servers.map(closed));
  }

  #onConnection(socket: Socket): void {
    const { clock, gate } = this.#options;
    // Socket errors are handled by the 'close' event that follows.
    socket.on('error', () => {});
    if (this.#unidentifiedCount >= maxUnidentifiedConnections) {
      this.#reportRejection(
        socket,
        new Error(`too many unidentified connections (${maxUnidentifiedConnections})`),
        null,
      );
      socket.destroy();
      return;
    }
    this.#unidentifiedCount++;
    const writer = new PacedWriter(socket, clock);
    let inbound: InboundPeer | null = null;
    let hello: Hello | undefined;
    let version = 0;
    let checkpoint: Checkpoint | undefined;
    let cancel: Cancel = () => {};
    const reject = (rejection: Error): void => {
      checkpoint?.close();
      const known = { peer: inbound?.name ?? null, about: hello?.about };
      this.#reportRejection(socket, rejection, hello?.from ?? null, known);
      writer.flush();
      socket.end(rejectionFrame(rejection, version));
      // Delay the close, because closing with unread data resets the connection and could lose the reason just sent.
      cancel();
      cancel = clock.after(closeTimeoutMs, () => socket.destroy());
    };
    cancel = clock.after(maxHelloTimeoutMs, () =>
      reject(new Error('timed out waiting for the hello frame')),
    );
    const reader = new FrameReader(maxHelloBytes);
    const meter = new ReceivingMeter(clock.now());
    const arrival = { bytes: 0, hasPing: false, hasEnd: false, isUnfinished: false };
    const accept = (accepted: InboundPeer): void => {
      inbound = accepted;
      cancel();
      this.#unidentifiedCount--;
      reader.maxBodyBytes = this.#options.maxMessageBytes;
    };
    const onFrame = (received: Frame): void => {
      if (socket.writableEnded) return;
      arrival.hasEnd = true;
      if (inbound !== null) {
        if (received.kind === 'ping') arrival.hasPing = true;
        else this.#handleFrame(inbound, received);
        return;
      }
      if (received.kind === 'join') return accept(this.#join(parseJoin(received.body), socket));
      ({ version } = claimsOf(received.body));
      if (received.kind === 'question') {
        return void this.#answerDiscovery(socket, received).catch((error) =>
          reject(errorOf(error)),
        );
      }
      if (received.kind !== 'hello')
        throw new FrameError(`unexpected ${received.kind} frame before hello`);
      hello = parseHello(received.body);
      this.#checkNames(hello);
      // Run the identity check even for unknown nodes, because this node may have lost its own member list.
      checkpoint = gate?.watch(hello.from, {
        isOutgoing: false,
        tell: (handshake) => writer.writeInPieces(frame('greeting', Buffer.from(handshake))),
        refuse: reject,
        onOpen: () => {},
      });
      checkpoint?.hear(hello.credentials ?? null);
      accept(this.#registerPeer(hello, socket, writer, checkpoint));
    };
    socket.on('data', (chunk: Buffer) => {
      if (socket.writableEnded) return;
      try {
        arrival.hasPing = false;
        arrival.hasEnd = false;
        reader.push(chunk, onFrame);
        arrival.bytes = chunk.length;
        arrival.isUnfinished = reader.isUnfinished;
        const pong = meter.recordArrival(arrival, clock.now());
        if (inbound !== null) this.#onData(inbound, socket, writer, pong);
      } catch (error) {
        reject((inbound === null ? detectOtherProtocol(chunk) : null) ?? errorOf(error));
      }
    });
    socket.on('close', () => {
      cancel();
      checkpoint?.close();
      if (inbound === null) this.#unidentifiedCount--;
      else if (socket === inbound.socket) this.#onClosed(inbound);
    });
  }

  #onClosed(inbound: InboundPeer): void {
    inbound.bulk?.destroy();
    if (this.#peers.get(inbound.name) === inbound)
      this.#options.observer.onCallEnded?.(inbound.name);
  }

  /**
   * Attaches a bulk connection to the peer's main connection.
   *
   * @throws Error if no open main connection matches the token
   */
  #join({ from, token }: Join, socket: Socket): InboundPeer {
    const inbound = this.#peers.get(from);
    if (inbound?.token !== token || inbound.bulk !== null || !inbound.socket.writable) {
      throw new Error(
        `the bulk connection of ${sanitizeForLog(from)} matches no open main connection`,
      );
    }
    inbound.bulk = socket;
    return inbound;
  }

  /**
   * Answers a member discovery request. The cluster name is not checked, because the requesting node may not know the
   * full name yet.
   *
   * @throws Error saying why the request is refused
   */
  async #answerDiscovery(socket: Socket, { body }: Frame): Promise<void> {
    const { introduction } = this.#options;
    if (introduction === undefined) throw new Error('this node does not support member discovery');
    parseHello(body);
    socket.end(frame('answer', new TextEncoder().encode(await introduction())));
  }

  /** @throws Error saying why the connection is refused */
  #checkNames(hello: Hello): void {
    const { id, cluster, admit } = this.#options;
    if (hello.cluster !== cluster) {
      const [localCluster, other] = [sanitizeForLog(cluster), sanitizeForLog(hello.cluster)];
      throw new ConnectionError(
        'otherCluster',
        `this is the cluster "${localCluster}", and not "${other}"`,
      );
    }
    if (hello.to !== id)
      throw new ConnectionError(
        'otherNode',
        `this is node ${id}, and not ${sanitizeForLog(hello.to)}`,
      );
    admit?.(hello.from, hello.about ?? null);
  }

  /**
   * Registers a peer's connection, replacing its previous one, which may belong to a crashed incarnation. Rejects an
   * earlier incarnation while a later one is connected, because two processes then use the same name. Also rejects an
   * in-memory node that has restarted.
   *
   * @throws Error saying why the connection is refused
   */
  #registerPeer(
    hello: Hello,
    socket: Socket,
    writer: PacedWriter,
    checkpoint: Checkpoint | undefined,
  ): InboundPeer {
    const { id, observer, isPeer, onWelcomed } = this.#options;
    const { from, incarnation, isDurable, about } = hello;
    if (!isPeer(from)) {
      throw new ConnectionError(
        'unknownPeer',
        `${sanitizeForLog(from)} is no peer of ${id}, which was not told its address`,
      );
    }
    const known = this.#peers.get(from);
    if (known !== undefined && known.incarnation !== incarnation && !isDurable) {
      throw new Error(
        `${from} has restarted, and has lost its term, vote and log: an in-memory ` +
          'node must not restart under the same name',
      );
    }
    if (known?.socket.writable && known.earlierIncarnations.includes(incarnation)) {
      throw new ConnectionError(
        'duplicateNode',
        `another process goes by the name ${from}, and connected more recently`,
      );
    }
    const earlierIncarnations =
      known?.earlierIncarnations.filter((earlier) => earlier !== incarnation) ?? [];
    if (known !== undefined && known.incarnation !== incarnation)
      earlierIncarnations.push(known.incarnation);
    if (earlierIncarnations.length > maxEarlierIncarnations) earlierIncarnations.shift();
    known?.socket.destroy();
    known?.bulk?.destroy();
    const [name, token] = [interned(from), randomBytes(16).toString('hex')];
    const inbound: InboundPeer = {
      name,
      socket,
      token,
      bulk: null,
      checkpoint,
      handshakeDeltas: new HandshakeDeltas(),
      incarnation,
      earlierIncarnations,
      silentPolls: 0,
    };
    this.#peers.set(from, inbound);
    writer.write(frame('welcome', Buffer.from(token)));
    observer.onWelcomed?.(from, about);
    onWelcomed(from);
    return inbound;
  }

  /** @throws Error saying why the connection is refused */
  #handleFrame({ name, checkpoint, handshakeDeltas }: InboundPeer, { kind, body }: Frame): void {
    if (kind === 'message') {
      if (checkpoint?.isOpen !== false) this.#options.receive(name, body);
    } else if (kind === 'greeting') checkpoint?.hear(Buffer.from(body).toString());
    else if (kind === 'change') checkpoint?.hear(handshakeDeltas.decode(body));
    else throw new FrameError(`unexpected ${kind} frame on an inbound connection`);
  }

  /** Handles the arrival of any data, even a part of a long message. */
  #onData(inbound: InboundPeer, socket: Socket, writer: PacedWriter, pong: Pong | null): void {
    inbound.silentPolls = 0;
    if (pong === null) return;
    // Skip the pong if the peer has not read the previous ones.
    if (socket.writable && socket.writableLength === 0) writer.write(pongFrame(pong));
    if (pong.isSlow && inbound.checkpoint?.isOpen !== false) this.#options.onSlow(inbound.name);
  }

  /** Closes silent connections. An idle peer still sends pings; a vanished one does not. */
  #dropSilentPeers(): void {
    for (const inbound of this.#peers.values()) {
      const silentMs = inbound.silentPolls++ * pingIntervalMs;
      if (silentMs >= 2 * this.#options.silenceMs(inbound.name)) inbound.socket.destroy();
    }
  }
}
