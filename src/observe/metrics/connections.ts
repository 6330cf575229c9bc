import type { Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';

export interface ConnectionLimits {
  readonly connectionsMax: number;
  readonly connectionsPerSecondMax: number;
  readonly requestsPerSecondMax: number;
  readonly heldBytesMax: number;
}

interface Client {
  /** The response bytes that are still buffered in this process. */
  heldBytes: number;
  /** The start of the one-second window of the client's last request, and its request count in that window. */
  askedSecondMs: number;
  asked: number;
}

/** A connection with at most this many requests a second is always answered. */
const askedAlwaysMax = 5;

/**
 * Tracks the clients' connections, the rate of all their requests, and their unread responses.
 *
 * When there are too many connections, the longest idle one is closed. It is chosen among those that have not sent a
 * request if they fill a quarter of the limit, and otherwise among the rest. This gives a health probe time to send its
 * request. If too many clients connect or send requests within a second, they are rejected for the rest of that second,
 * except those with very few requests. So clients that hold connections or flood the server cost little, and a scraper
 * that keeps its connection is still served.
 */
export class Connections {
  readonly #server: Server;
  readonly #limits: ConnectionLimits;
  /** The connections that have not sent a request, and those that have. Both are in LRU order. */
  readonly #strangers = new Map<Socket, Client>();
  readonly #guests = new Map<Socket, Client>();
  #secondBeganMs = performance.now();
  #arrived = 0;
  #asked = 0;

  constructor(server: Server, limits: ConnectionLimits) {
    this.#server = server;
    this.#limits = limits;
    server.on('connection', (socket) => this.#add(socket));
    server.on('drop', () => this.#keepTime());
  }

  /** Whether to answer a request: the client has read its responses, and the rate allows it. */
  mayAsk(socket: Socket): boolean {
    const client = this.#strangers.get(socket) ?? this.#guests.get(socket);
    if (client === undefined) return false;
    this.#keepTime();
    this.#asked++;
    if (client.askedSecondMs !== this.#secondBeganMs) client.asked = 0;
    client.askedSecondMs = this.#secondBeganMs;
    client.asked++;
    this.#forget(socket);
    this.#guests.set(socket, client);
    const { heldBytesMax, requestsPerSecondMax } = this.#limits;
    const isInTime = client.asked <= askedAlwaysMax || this.#asked <= requestsPerSecondMax;
    return client.heldBytes < heldBytesMax && isInTime;
  }

  /** Counts a response against the client's buffer limit until it has been sent. */
  hold(socket: Socket, response: ServerResponse, bytes: number): void {
    const client = this.#guests.get(socket);
    if (client === undefined) return;
    client.heldBytes += bytes;
    response.once('close', () => {
      client.heldBytes -= bytes;
    });
  }

  #add(socket: Socket): void {
    socket.unref(); // no connection keeps the process alive
    socket.once('close', () => {
      this.#forget(socket);
      this.#keepTime();
    });
    const { connectionsMax } = this.#limits;
    if (this.#strangers.size + this.#guests.size >= connectionsMax) {
      const hasManyStrangers = this.#strangers.size >= connectionsMax / 4;
      const [silent] = (hasManyStrangers ? this.#strangers : this.#guests).keys();
      if (silent !== undefined) this.#cut(silent);
    }
    this.#strangers.set(socket, { heldBytes: 0, askedSecondMs: 0, asked: 0 });
    this.#keepTime();
    this.#arrived++;
    // Node.js itself refuses the others, which costs almost nothing.
    if (this.#arrived >= this.#limits.connectionsPerSecondMax) this.#server.maxConnections = 1;
  }

  #cut(socket: Socket): void {
    this.#forget(socket);
    socket.destroy();
  }

  #forget(socket: Socket): void {
    this.#strangers.delete(socket);
    this.#guests.delete(socket);
  }

  #keepTime(): void {
    const nowMs = performance.now();
    if (nowMs - this.#secondBeganMs < 1000) return;
    this.#secondBeganMs = nowMs;
    this.#arrived = 0;
    this.#asked = 0;
    this.#server.maxConnections = Infinity;
  }
}
