/**
 * Holds back messages of a busy leader that a later one will probably replace, so that followers wake
 * less often. To Raft, this is only a slow network.
 *
 * - A commit hint waits while the next round is gathered, because its append tells the commit index, too.
 *   So a follower applies one round while its disk writes the next.
 * - A read needs the answers of a quorum only. So frequent heartbeats go at once to the followers that were
 *   heard last. These are probably alive, and often get another message in the same write.
 */

import { hasQuorum, type NodeId, type RaftView } from '../../../raft/index.ts';
import type { Clock, Observer, PeerMessage } from '../../../replica/index.ts';

type Message = Pick<PeerMessage<unknown, unknown>, 'kind' | 'from' | 'to'>;

/** The longest time that a message is held, in milliseconds. */
const holdMs = 20;

export interface HeldMessagesOptions<Sent> {
  readonly send: (message: Sent) => void;
  readonly clock: Pick<Clock, 'now' | 'after'>;
  /** Whether the machine is short of processors. */
  readonly isShort: () => boolean;
  /** Whether an append will probably follow soon. */
  readonly isGathering: () => boolean;
}

interface Peer<Sent> {
  hint: Sent | null;
  heartbeat: Sent | null;
  lastHeartbeatMs: number;
  /** Greater for a peer that was heard later. */
  heard: number;
}

export class HeldMessages<Sent extends Message> {
  readonly #options: HeldMessagesOptions<Sent>;
  readonly #peers = new Map<NodeId, Peer<Sent>>();
  #core: RaftView | null = null;
  #heard = 0;
  #isTimerSet = false;
  /** Must be given to the replica. */
  readonly observer: Required<Pick<Observer, 'onLoaded' | 'onReceived'>> = {
    onLoaded: (core) => {
      this.#core = core;
    },
    onReceived: ({ from }) => {
      this.#peer(from).heard = ++this.#heard;
    },
  };

  constructor(options: HeldMessagesOptions<Sent>) {
    this.#options = options;
  }

  send(message: Sent): void {
    const { kind } = message;
    const peer = this.#peer(message.to);
    if (kind === 'commitHint' && this.#options.isGathering()) {
      peer.hint = message;
      return this.#releaseLater();
    }
    if (kind === 'heartbeatRequest' && this.#isSpare(message.from, peer)) {
      peer.heartbeat = message;
      return this.#releaseLater();
    }
    // An append replaces no heartbeat, because its answer waits for the disk.
    if (kind === 'appendRequest') peer.hint = null;
    if (kind === 'heartbeatRequest') peer.heartbeat = null;
    this.#options.send(message);
  }

  /** Notes a heartbeat for a peer, and returns whether it can wait. */
  #isSpare(leader: NodeId, peer: Peer<Sent>): boolean {
    const { clock, isShort } = this.#options;
    const nowMs = clock.now();
    const isFrequent = nowMs - peer.lastHeartbeatMs < holdMs;
    peer.lastHeartbeatMs = nowMs;
    const membership = this.#core?.memberships.at(-1)?.membership;
    if (!isFrequent || !isShort() || membership === undefined) return false;
    return hasQuorum(membership, (node) => node === leader || this.#peer(node).heard > peer.heard);
  }

  #peer(node: NodeId): Peer<Sent> {
    const known = this.#peers.get(node);
    if (known !== undefined) return known;
    const lastHeartbeatMs = Number.NEGATIVE_INFINITY;
    const peer = { hint: null, heartbeat: null, lastHeartbeatMs, heard: 0 };
    this.#peers.set(node, peer);
    return peer;
  }

  #releaseLater(): void {
    if (this.#isTimerSet) return;
    this.#isTimerSet = true;
    this.#options.clock.after(holdMs, this.#release);
  }

  readonly #release = (): void => {
    this.#isTimerSet = false;
    for (const peer of this.#peers.values()) {
      const { hint, heartbeat } = peer;
      peer.hint = null;
      peer.heartbeat = null;
      if (hint !== null) this.#options.send(hint);
      if (heartbeat !== null) this.#options.send(heartbeat);
    }
  };
}
