/**
 * Chooses the lane (the main or the bulk connection) for each packet. Large packets are dropped instead of relayed
 * while a direct link is about to open, to avoid sending them twice.
 */

import type { Clock, LinkMeasures, Packet, PeerMessageKind } from '../../replica/index.ts';
import { largeMessageBytes } from '../../replica/relaying/failure-detector.ts';
import type { TypedFields } from '../../replica/relaying/packet-fields.ts';
import type { Lane } from './network.ts';

/**
 * The message types that may be large or numerous. They share one lane to preserve order: an append must follow the
 * previous append, and a `forwardQuestion` must follow its `forwardRequest`.
 */
const bulkTypes: ReadonlySet<string> = new Set([
  'appendRequest',
  'snapshotRequest',
  'forwardRequest',
  'forwardQuestion',
] satisfies PeerMessageKind[]);

/**
 * How long a direct link may take to open, as a multiple of the response timeout. Until then a relay route counts as
 * temporary, because a node that has just started is often reached through a relay first.
 */
export const timeoutsToConnect = 4;

/** The minimum wait for a direct link, which applies on a fast network. */
const minConnectWaitMs = 250;

/**
 * How long a relay route may outlast the opening of the direct link. The running link probe may miss that link. The
 * next one starts about a second later, and needs time to converge.
 */
const nextProbeMs = 2000;

/** The response timeout assumed for a link that has never been open, and so may have high latency. */
const unmeasuredTimeoutMs = 1200;

export interface LanesOptions {
  /** This node. */
  readonly id: string;
  readonly clock: Pick<Clock, 'now'>;
  readonly measures: (peer: string) => LinkMeasures | null;
}

export class Lanes {
  readonly #options: LanesOptions;
  /** When this node started to relay its messages to each peer. */
  readonly #relayedSinceMs = new Map<string, number>();
  /** When the direct link to each peer last opened. */
  readonly #openedAtMs = new Map<string, number>();

  constructor(options: LanesOptions) {
    this.#options = options;
  }

  /** Returns the lane for a packet, or null if the packet should be dropped and left to retransmission. */
  choose(to: string, packet: Packet<TypedFields>, bytes: number): Lane | null {
    if (packet.kind === 'probe') return 'main';
    const { type } = packet.payload;
    const isLong = bytes > largeMessageBytes;
    const lane = bulkTypes.has(type) || (type === 'forwardResponse' && isLong) ? 'bulk' : 'main';
    if (packet.kind === 'direct') this.#relayedSinceMs.delete(to);
    if (packet.kind === 'direct' || packet.origin !== this.#options.id) return lane;
    const receiver = packet.path.at(-1);
    if (!this.#isTemporaryRoute(to, receiver) || lane === 'main') return lane;
    // Never drop the response to a forwarded command. Responses are not retransmitted, so the follower would forward
    // the command again, and the leader would append it twice.
    if (type === 'forwardResponse' && receiver !== undefined) return lane;
    // Even a short message must not overtake data that is still queued on the direct link.
    const directBytes = receiver === undefined ? 0 : this.#options.measures(receiver)?.waitingBytes;
    return isLong || (directBytes ?? 0) > largeMessageBytes ? null : lane;
  }

  /** Records that the direct link to a peer has opened, so that its relay route will soon be abandoned. */
  recordOpened(peer: string): void {
    this.#relayedSinceMs.delete(peer);
    this.#openedAtMs.set(peer, this.#options.clock.now());
  }

  /**
   * Whether a relayed packet takes a path that may soon be replaced by the direct link.
   *
   * @param receiver undefined for a copy that only probes the direct link
   */
  #isTemporaryRoute(next: string, receiver: string | undefined): boolean {
    if (receiver === undefined) return true;
    const { clock, measures } = this.#options;
    const sinceMs = this.#relayedSinceMs.getOrInsert(receiver, clock.now());
    const first = measures(next);
    // A network without link measurements has no connection setup, so there is no direct link to wait for.
    if (first === null) return false;
    const openedAtMs = this.#openedAtMs.get(receiver) ?? Number.NEGATIVE_INFINITY;
    if (clock.now() - openedAtMs < nextProbeMs) return true;
    const directMs = measures(receiver)?.responseTimeoutMs ?? unmeasuredTimeoutMs;
    const waitMs = timeoutsToConnect * Math.max(first.responseTimeoutMs, directMs);
    return clock.now() - sinceMs < Math.max(minConnectWaitMs, waitMs);
  }
}
