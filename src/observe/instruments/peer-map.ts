/** A size-limited map from peer IDs to values. */

import type { NodeId } from '../../raft/index.ts';

/** Bounds the map's size, because a transport may accept messages from arbitrary node IDs. */
const maxPeers = 1000;

export class PeerMap<Value> {
  readonly #values = new Map<NodeId, Value>();

  get(peer: NodeId): Value | undefined {
    return this.#values.get(peer);
  }

  /** Sets a peer's value. A new peer is ignored if the map is full. */
  set(peer: NodeId, value: Value): void {
    if (this.#values.size >= maxPeers && !this.#values.has(peer)) return;
    this.#values.set(peer, value);
  }

  clear(): void {
    this.#values.clear();
  }
}
