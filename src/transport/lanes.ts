/** Chooses the lane of each packet, and holds long ones back where they would only be sent twice. */

import type { Clock, LinkMeasures, Packet, PeerMessageKind } from '../replica/index.ts';
import { longBytes } from '../replica/relaying/conversation.ts';
import type { TypedFields } from '../replica/relaying/packet-fields.ts';
import type { Lane } from './network.ts';

/**
 * The types of messages that may be long or numerous. They share one lane, because an append must follow the one
 * before, and a question must follow its command.
 */
const bulkTypes: ReadonlySet<string> = new Set([
  'appendRequest',
  'snapshotRequest',
  'forwardRequest',
  'forwardQuestion',
] satisfies PeerMessageKind[]);

/**
 * A node that has just started is often reached over a detour first. Its direct link opens within this many
 * times the patience of that link, or of the detour's first one.
 */
export const patiencesToConnect = 4;

/** The minimum wait for a direct link, which applies on a fast network. */
const leastToConnectMs = 250;

/** The patience for a link that has never been open, and so may be far. */
const unknownPatienceMs = 1200;

export interface LanesOptions {
  /** This node. */
  readonly id: string;
  readonly clock: Pick<Clock, 'now'>;
  readonly measures: (peer: string) => LinkMeasures | null;
}

export class Lanes {
  readonly #options: LanesOptions;
  /** Since when this node's messages to a peer take a detour. */
  readonly #detouredAtMs = new Map<string, number>();

  constructor(options: LanesOptions) {
    this.#options = options;
  }

  /** The lane of a packet on the link to a peer. Null: drop it, because it is sent again later. */
  choose(to: string, packet: Packet<TypedFields>, bytes: number): Lane | null {
    if (packet.kind === 'survey') return 'main';
    const { type } = packet.payload;
    const isLong = bytes > longBytes;
    const lane = bulkTypes.has(type) || (type === 'forwardResponse' && isLong) ? 'bulk' : 'main';
    if (packet.kind === 'direct') this.#detouredAtMs.delete(to);
    if (packet.kind === 'direct' || packet.origin !== this.#options.id) return lane;
    const receiver = packet.path.at(-1);
    if (!this.#isPremature(to, receiver) || lane === 'main') return lane;
    // Never drop a response: it is not resent, so the command would be forwarded and logged again.
    if (type === 'forwardResponse' && receiver !== undefined) return lane;
    // Even a short message must not overtake data that is still queued on the direct link.
    const directBytes = receiver === undefined ? 0 : this.#options.measures(receiver)?.waitingBytes;
    return isLong || (directBytes ?? 0) > longBytes ? null : lane;
  }

  /** The direct link with a peer has opened, so its detour will soon be left. */
  noteOpened(peer: string): void {
    this.#detouredAtMs.delete(peer);
  }

  /**
   * Whether a relayed packet takes a path that may soon be left.
   *
   * @param receiver undefined for a copy that only checks the direct link
   */
  #isPremature(next: string, receiver: string | undefined): boolean {
    if (receiver === undefined) return true;
    const { clock, measures } = this.#options;
    const sinceMs = this.#detouredAtMs.get(receiver) ?? clock.now();
    this.#detouredAtMs.set(receiver, sinceMs);
    const first = measures(next);
    // A network without measures has no connections to open.
    if (first === null) return false;
    const directMs = measures(receiver)?.patienceMs ?? unknownPatienceMs;
    const waitMs = patiencesToConnect * Math.max(first.patienceMs, directMs);
    return clock.now() - sinceMs < Math.max(leastToConnectMs, waitMs);
  }
}
