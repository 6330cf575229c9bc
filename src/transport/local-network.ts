/**
 * A network within one process, for programs that run several nodes, and for tests. Messages are
 * sent as bytes here too, so that nodes share no data.
 */

import { checkOptionalsOf } from '../common/options.ts';
import type { Links, Network, NetworkPlace } from './network.ts';

/** The options of a network within one process. */
export interface LocalNetworkOptions {
  /** How long a message takes, in milliseconds. Default: 0, which is one turn of the timers. */
  readonly delayMs?: number;
}

/** A network of nodes within one process. Pass the same object to each node. */
export class LocalNetwork implements Network {
  readonly maxMessageBytes: number = 64 * 1024 * 1024;
  readonly #delayMs: number;
  readonly #places = new Map<string, NetworkPlace>();
  /** In-memory nodes that have stopped. They have lost their votes and logs, so their names must not be reused. */
  readonly #forgetful = new Set<string>();
  readonly #isolated = new Set<string>();

  constructor(options: LocalNetworkOptions = {}) {
    checkOptionalsOf('LocalNetwork', options, { delayMs: 'number' });
    this.#delayMs = options.delayMs ?? 0;
  }

  async open(place: NetworkPlace): Promise<Links> {
    const { id } = place;
    if (this.#places.has(id)) throw new Error(`there is a node ${id} in this network already`);
    if (this.#forgetful.has(id)) {
      throw new Error(
        `${id} was in this network before, and has lost its term, vote and log: an in-memory ` +
          'node must not restart under the same name. Use storage.directory, or give it ' +
          'another name and add it with changeMembership',
      );
    }
    for (const other of this.#places.values()) other.added(id);
    this.#places.set(id, place);
    const places = this.#places;
    let hasSpoken = false;
    return {
      get peers() {
        return [...places.keys()].filter((name) => name !== id);
      },
      send: (to, message) => {
        hasSpoken = true;
        this.#send(place, to, message);
      },
      close: async () => {
        if (this.#places.get(id) === place) this.#places.delete(id);
        if (hasSpoken && !place.isDurable) this.#forgetful.add(id);
      },
    };
  }

  /** Partitions a node from the others: messages to it and from it are lost from now on. */
  isolate(id: string): void {
    this.#isolated.add(id);
  }

  /** Reconnects all isolated nodes. */
  heal(): void {
    this.#isolated.clear();
  }

  #send(from: NetworkPlace, to: string, message: Uint8Array): void {
    from.clock.after(this.#delayMs, () => {
      if (this.#isolated.has(from.id) || this.#isolated.has(to)) return;
      const receiver = this.#places.get(to);
      // The sender may have left while the message was in flight.
      if (receiver === undefined || this.#places.get(from.id) !== from) return;
      if (receiver.cluster === from.cluster) receiver.receive(from.id, message);
    });
  }
}
