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
 * At the connection limit, the connection that has been idle the longest is closed. Connections that have not sent a
 * request yet are spared, unless they make up a quarter of the limit. This gives a new health probe time to send its
 * request. Once the per-second limit on connections or requests is reached, further ones are rejected for the rest of
 * that second, except for requests on low-rate connections. As a result, idle or flooding clients cost little, and a
 * scraper with a persistent connection is still served.
 */
export class Connections {
  readonly #server: Server;
  readonly #limits: ConnectionLimits;
  /** `#unused` holds the connections that have sent no request yet, and `#active` the rest. Both are in LRU order. */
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

  /**
   * Counts a request and returns whether to serve it. Returns false if the client is rate-limited, or has left too much
   * response data unread.
   */
  admitRequest(socket: Socket): boolean {
    const client = this.#unused.get(socket) ?? this.#active.get(socket);
    if (client === undefined) return false;
    this.#advanceWindow();
    this.#requests++;
    if (client.windowStartMs !== this.#windowStartMs) client.requests = 0;
    client.windowStartMs = this.#windowStartMs;
    client.requests++;
    this.#untrack(socket);
    this.#active.set(socket, client);
    const { heldBytesMax, requestsPerSecondMax } = this.#limits;
    const isWithinRate =
      client.requests <= guaranteedRequestsPerSecond || this.#requests <= requestsPerSecondMax;
    return client.heldBytes < heldBytesMax && isWithinRate;
  }

  /** Counts a response against the client's buffer limit until it has been sent. */
  trackResponse(socket: Socket, response: ServerResponse, bytes: number): void {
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
      this.#untrack(socket);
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
    // Lower `maxConnections`, so that Node.js cheaply drops further connections for the rest of this second.
    if (this.#newConnections >= this.#limits.connectionsPerSecondMax)
      this.#server.maxConnections = 1;
  }

  #close(socket: Socket): void {
    this.#untrack(socket);
    socket.destroy();
  }

  #untrack(socket: Socket): void {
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
