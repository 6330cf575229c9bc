/**
 * A network on virtual time with limited bandwidth. Each node has one uplink, and all
 * bytes are counted.
 */

import type { Links, Network, NetworkPlace } from '../../src/transport/index.ts';

export class ThrottledNetwork implements Network {
  readonly maxMessageBytes: number = 64 * 1024 * 1024;
  /** The total number of bytes sent, including lost messages. */
  bytes = 0;
  /** The nodes that are cut off. */
  readonly isolated: Set<string> = new Set<string>();
  readonly #bytesPerMs: number;
  readonly #places = new Map<string, NetworkPlace>();
  /** The time at which each node's uplink becomes idle. */
  readonly #freeAtMs = new Map<string, number>();

  constructor(bytesPerMs: number) {
    this.#bytesPerMs = bytesPerMs;
  }

  async open(place: NetworkPlace): Promise<Links> {
    const places = this.#places;
    for (const other of places.values()) other.added(place.id);
    places.set(place.id, place);
    return {
      get peers() {
        return [...places.keys()].filter((name) => name !== place.id);
      },
      send: (to, message) => this.#send(place, to, message),
      close: async () => void places.delete(place.id),
    };
  }

  #send({ id, clock }: NetworkPlace, to: string, message: Uint8Array): void {
    this.bytes += message.length;
    const startMs = Math.max(clock.now(), this.#freeAtMs.get(id) ?? 0);
    const endMs = startMs + message.length / this.#bytesPerMs;
    this.#freeAtMs.set(id, endMs);
    clock.after(endMs + 1 - clock.now(), () => {
      if (this.isolated.has(id) || this.isolated.has(to)) return;
      this.#places.get(to)?.receive(id, message);
    });
  }

  /** Ends the isolation of a node, and notifies all nodes that messages were lost. */
  rejoin(id: string): void {
    this.isolated.delete(id);
    for (const place of this.#places.values()) {
      if (place.id !== id) place.lost(id);
      else for (const other of this.#places.keys()) if (other !== id) place.lost(other);
    }
  }
}
