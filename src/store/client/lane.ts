/** A connection to one of several servers. When it fails or is in doubt, one to the next server takes its place. */

import type { GrpcClient } from '../../rpc/grpc/client.ts';
import { connectToAny } from './connecting.ts';
import type { Endpoint } from './endpoints.ts';

export interface LaneOptions {
  readonly endpoints: readonly Endpoint[];
  /** The index of the endpoint to try first. */
  readonly first: number;
  /** Closes the connections. */
  readonly closed: AbortSignal;
  /** A new connection has taken the place of an earlier one. */
  readonly onReplaced?: () => void;
}

export class Lane {
  readonly #options: LaneOptions;
  #next: number;
  #current: GrpcClient | null = null;
  #opening: Promise<GrpcClient> | null = null;

  constructor(options: LaneOptions) {
    this.#options = options;
    this.#next = options.first;
  }

  /** The connection for new calls, if there is one. */
  get open(): GrpcClient | null {
    return this.#current?.isOpen ? this.#current : null;
  }

  /**
   * @param doubted a connection that will not do. It takes other calls until the new one is open, and finishes them
   * @throws GrpcError when no server can be reached
   */
  async connected(doubted: GrpcClient | null = null): Promise<GrpcClient> {
    this.#options.closed.throwIfAborted();
    const { open } = this;
    if (open !== null && open !== doubted) return open;
    this.#opening ??= this.#connect().finally(() => {
      this.#opening = null;
    });
    return this.#opening;
  }

  async #connect(): Promise<GrpcClient> {
    const { endpoints, closed, onReplaced } = this.#options;
    const first = this.#next++ % endpoints.length;
    const inOrder = [...endpoints.slice(first), ...endpoints.slice(0, first)];
    const client = await connectToAny(inOrder, closed);
    const earlier = this.#current;
    this.#current = client;
    earlier?.retire();
    if (earlier !== null) onReplaced?.();
    return client;
  }
}
