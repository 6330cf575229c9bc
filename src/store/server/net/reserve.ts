/**
 * A few connections beyond the limit, for probes, metrics and the doctor.
 *
 * Only its first call shows whether a connection is a probe. So the reserve accepts every connection, and closes an
 * older one to make room. It has two parts, so that silent connections never replace one that is being served.
 */

import type { Clock } from '../../../replica/index.ts';
import type { Client } from './client.ts';

/** While gRPC clients are being refused, only a few get the server's preface in each turn. */
const turnMs = 100;
const clientsPerTurn = 4;

/** A client that has not had its turn after this time is closed, so that it backs off. In milliseconds. */
const longestWaitMs = 2000;

export interface ReserveOptions {
  /** The maximum number of connections in each of the two parts. */
  readonly partSize: number;
  readonly clock: Pick<Clock, 'now' | 'after'>;
  /** Closes a connection, and deletes it from the reserve. */
  readonly close: (client: Client) => void;
}

export class Reserve {
  readonly #options: ReserveOptions;
  /** In both parts, the oldest is first. */
  readonly #arrived = new Set<Client>();
  readonly #served = new Set<Client>();
  /** The `greet` callback of each client that waits for its turn. */
  readonly #greetings = new Map<Client, () => void>();
  #isTakingTurns = false;

  constructor(options: ReserveOptions) {
    this.#options = options;
  }

  get size(): number {
    return this.#arrived.size + this.#served.size;
  }

  add(client: Client): void {
    this.#makeRoom(this.#arrived);
    this.#arrived.add(client);
  }

  delete(client: Client): void {
    this.#arrived.delete(client);
    this.#served.delete(client);
    this.#greetings.delete(client);
  }

  /** To be called for each call of a probe. */
  serve(client: Client): void {
    this.delete(client);
    this.#makeRoom(this.#served);
    this.#served.add(client);
  }

  /**
   * Calls `greet` when it is the turn of a gRPC client.
   *
   * A gRPC client makes no call before it has the server's preface. If it is refused after that, it reconnects at once,
   * without a backoff. Turns slow that loop down, and the client uses other members meanwhile. The newest clients come
   * first, so a probe passes those that have reconnected.
   */
  greetInTurn(client: Client, greet: () => void): void {
    this.#greetings.set(client, greet);
    if (!this.#isTakingTurns) this.#greet(client);
  }

  /** Starts to rate-limit greetings. To be called when a client is refused. */
  takeTurns(): void {
    if (this.#isTakingTurns) return;
    this.#isTakingTurns = true;
    this.#options.clock.after(turnMs, () => this.#nextTurn());
  }

  #nextTurn(): void {
    const { clock, close } = this.#options;
    this.#isTakingTurns = false;
    const waiting = [...this.#arrived].filter((client) => this.#greetings.has(client));
    if (waiting.length > 0) this.takeTurns();
    for (const [place, client] of byCrowdOfHost(waiting).reverse().entries()) {
      if (place < clientsPerTurn) this.#greet(client);
      else if (clock.now() - client.activeMs >= longestWaitMs) close(client);
    }
  }

  #greet(client: Client): void {
    const greet = this.#greetings.get(client);
    this.serve(client);
    greet?.();
  }

  /** Closes a connection of a full part: the oldest of the most crowded host, or an old one that has sent nothing. */
  #makeRoom(part: ReadonlySet<Client>): void {
    const { partSize, close } = this.#options;
    if (part.size < partSize) return;
    const older = byCrowdOfHost([...part]).slice(0, partSize / 2);
    const leaving = older.find(({ socket }) => socket.bytesRead === 0) ?? older[0];
    if (leaving === undefined) return;
    if (leaving.http2 !== null) this.takeTurns();
    close(leaving);
  }
}

/** Sorts clients by the number of connections from their host, highest first. The sort is stable. */
function byCrowdOfHost(clients: readonly Client[]): Client[] {
  const counts = new Map<string | undefined, number>();
  const countOf = ({ socket }: Client): number => counts.get(socket.remoteAddress) ?? 0;
  for (const client of clients) counts.set(client.socket.remoteAddress, countOf(client) + 1);
  return clients.toSorted((a, b) => countOf(b) - countOf(a));
}
