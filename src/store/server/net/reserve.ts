/**
 * A few connections reserved beyond the limit, for health probes, metrics and the doctor.
 *
 * Whether a connection is a health probe is unknown until its first call, so the reserve accepts every connection, and
 * evicts an older one when it is full. New and active connections have separate limits, so that connections that send
 * nothing never evict active ones.
 */

import type { Clock } from '../../../replica/index.ts';
import type { Client } from './client.ts';

/** While gRPC clients are being rejected, only `clientsPerTurn` clients get the HTTP/2 server preface per `turnMs`. */
const turnMs = 100;
const clientsPerTurn = 4;

/** A client still waiting for the HTTP/2 preface after this many milliseconds is disconnected, so that it backs off. */
const maxPrefaceWaitMs = 2000;

export interface ReserveOptions {
  /** The maximum number of new connections, and separately of active connections. */
  readonly partSize: number;
  readonly clock: Pick<Clock, 'now' | 'after'>;
  /** Closes a connection, and deletes it from the reserve. */
  readonly close: (client: Client) => void;
}

export class Reserve {
  readonly #options: ReserveOptions;
  /** The new and the active connections, each ordered oldest first. */
  readonly #newClients = new Set<Client>();
  readonly #activeClients = new Set<Client>();
  /** The `sendPreface` callback of each client that is waiting for the rate limit. */
  readonly #pendingPrefaces = new Map<Client, () => void>();
  #isThrottling = false;

  constructor(options: ReserveOptions) {
    this.#options = options;
  }

  get size(): number {
    return this.#newClients.size + this.#activeClients.size;
  }

  add(client: Client): void {
    this.#evictIfFull(this.#newClients);
    this.#newClients.add(client);
  }

  delete(client: Client): void {
    this.#newClients.delete(client);
    this.#activeClients.delete(client);
    this.#pendingPrefaces.delete(client);
  }

  /** Marks a connection as active. Must be called for each probe call. */
  markActive(client: Client): void {
    this.delete(client);
    this.#evictIfFull(this.#activeClients);
    this.#activeClients.add(client);
  }

  /**
   * Calls `sendPreface` for a gRPC client as soon as the rate limit allows.
   *
   * A gRPC client makes no call before it has the server preface. A client that is rejected after the preface
   * reconnects immediately, without a backoff. The rate limit slows that loop, and the client uses other members
   * meanwhile. The newest clients are served first, so a health probe overtakes the clients that have reconnected.
   */
  schedulePreface(client: Client, sendPreface: () => void): void {
    this.#pendingPrefaces.set(client, sendPreface);
    if (!this.#isThrottling) this.#sendPreface(client);
  }

  /** Starts to rate-limit server prefaces. Must be called when a client is rejected. */
  startThrottling(): void {
    if (this.#isThrottling) return;
    this.#isThrottling = true;
    this.#options.clock.after(turnMs, () => this.#nextTurn());
  }

  #nextTurn(): void {
    const { clock, close } = this.#options;
    this.#isThrottling = false;
    const waiting = [...this.#newClients].filter((client) => this.#pendingPrefaces.has(client));
    if (waiting.length > 0) this.startThrottling();
    for (const [rank, client] of sortByHostConnections(waiting).reverse().entries()) {
      if (rank < clientsPerTurn) this.#sendPreface(client);
      else if (clock.now() - client.activeMs >= maxPrefaceWaitMs) close(client);
    }
  }

  #sendPreface(client: Client): void {
    const sendPreface = this.#pendingPrefaces.get(client);
    this.markActive(client);
    sendPreface?.();
  }

  /**
   * If `part` is full, evicts one of its connections. Connections from hosts that have many are evicted first,
   * especially old ones that have sent nothing.
   */
  #evictIfFull(part: ReadonlySet<Client>): void {
    const { partSize, close } = this.#options;
    if (part.size < partSize) return;
    const older = sortByHostConnections([...part]).slice(0, partSize / 2);
    const victim = older.find(({ socket }) => socket.bytesRead === 0) ?? older[0];
    if (victim === undefined) return;
    if (victim.http2 !== null) this.startThrottling();
    close(victim);
  }
}

/** Sorts clients by the number of connections from their host, highest first. The sort is stable. */
function sortByHostConnections(clients: readonly Client[]): Client[] {
  const counts = new Map<string | undefined, number>();
  const countOf = ({ socket }: Client): number => counts.get(socket.remoteAddress) ?? 0;
  for (const client of clients) counts.set(client.socket.remoteAddress, countOf(client) + 1);
  return clients.toSorted((a, b) => countOf(b) - countOf(a));
}
