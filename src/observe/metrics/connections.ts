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
  windowStartMs: number;
  requests: number;
}

/** A connection with at most this many requests a second is always answered. */
const guaranteedRequestsPerSecond = 5;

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
  readonly #unused = new Map<Socket, Client>();
  readonly #active = new Map<Socket, Client>();
  #windowStartMs = performance.now();
  #newConnections = 0;
  #requests = 0;

  constructor(server: Server, limits: ConnectionLimits) {
    this.#server = server;
    this.#limits = limits;
    server.on('connection', (socket) => this.#add(socket));
    server.on('drop', () => this.#advanceWindow());
  }

  /** Whether to answer a request: the client has read its responses, and the rate allows it. */
  admitRequest(socket: Socket): boolean {
    const client = this.#unused.get(socket) ?? this.#active.get(socket);
    if (client === undefined) return false;
    this.#advanceWindow();
    this.#requests++;
    if (client.windowStartMs !== this.#windowStartMs) client.requests = 0;
    client.windowStartMs = this.#windowStartMs;
    client.requests++;
    this.#forget(socket);
    this.#active.set(socket, client);
    const { heldBytesMax, requestsPerSecondMax } = this.#limits;
    const isWithinRate =
      client.requests <= guaranteedRequestsPerSecond || this.#requests <= requestsPerSecondMax;
    return client.heldBytes < heldBytesMax && isWithinRate;
  }

  /** Counts a response against the client's buffer limit until it has been sent. */
  hold(socket: Socket, response: ServerResponse, bytes: number): void {
    const client = this.#active.get(socket);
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
      this.#advanceWindow();
    });
    const { connectionsMax } = this.#limits;
    if (this.#unused.size + this.#active.size >= connectionsMax) {
      const hasManyUnused = this.#unused.size >= connectionsMax / 4;
      const [longestIdle] = (hasManyUnused ? this.#unused : this.#active).keys();
      if (longestIdle !== undefined) this.#close(longestIdle);
    }
    this.#unused.set(socket, { heldBytes: 0, windowStartMs: 0, requests: 0 });
    this.#advanceWindow();
    this.#newConnections++;
    // Node.js itself refuses the others, which costs almost nothing.
    if (this.#newConnections >= this.#limits.connectionsPerSecondMax)
      this.#server.maxConnections = 1;
  }

  #close(socket: Socket): void {
    this.#forget(socket);
    socket.destroy();
  }

  #forget(socket: Socket): void {
    this.#unused.delete(socket);
    this.#active.delete(socket);
  }

  #advanceWindow(): void {
    const nowMs = performance.now();
    if (nowMs - this.#windowStartMs < 1000) return;
    this.#windowStartMs = nowMs;
    this.#newConnections = 0;
    this.#requests = 0;
    this.#server.maxConnections = Infinity;
  }
}
