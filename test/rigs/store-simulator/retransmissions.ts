/** Checks that no large payload is sent twice, by inspecting the messages that members write to their connections. */

import { decodePacket } from '../../../src/cluster/transport/packets.ts';
import type { Fields } from '../../../src/raft/parsing/fields.ts';
import { largeMessageBytes } from '../../../src/replica/relaying/failure-detector.ts';
import type { SentMessage } from '../network/hosts.ts';
import type { World } from './world.ts';

/** Smaller payloads are ignored, because resending one takes less than 0.1 s on the slowest link. */
const largeBytes = 10_000;

/** A follower that drops an entry may also reject the entries that follow, so resending is allowed for this long. */
const gapMs = 5000;

export class RetransmissionCheck {
  readonly #world: World;
  /** For each connection, the large payloads that it has carried, and when. */
  readonly #carried = new WeakMap<object, Map<string, number>>();
  /** The payloads that their receiver has rejected, and that may therefore be sent once more. */
  readonly #refused = new Set<string>();
  /** The large entries of each relayed append. */
  readonly #relayedAppends = new Map<string, readonly string[]>();

  constructor(world: World) {
    this.#world = world;
  }

  /**
   * Checks a sent message for repeated payloads. `ignoredMs` is when the receiver last dropped a payload, for lack of
   * disk space or because of its apply backlog.
   */
  inspect({ connection, from, to, message }: SentMessage, ignoredMs: number): void {
    const packet = decodePacket(message);
    // Skip link probes. Also skip a relayed message until its last hop, because a later hop may lose it, and the sender
    // must then resend it.
    if (packet.kind === 'probe' || (packet.kind === 'relayed' && packet.path.length > 0)) return;
    const origin = packet.kind === 'relayed' ? packet.origin : from;
    for (const name of this.#rejectedBy(packet.payload, `from ${to} to ${origin}`))
      this.#refused.add(name);
    const route = `from ${origin} to ${to}`;
    const names = largePartsOf(packet.payload).map((part) => `${part} ${route}`);
    const { type, term, prevIndex } = packet.payload;
    if (packet.kind === 'relayed' && type === 'appendRequest' && names.length > 0)
      this.#relayedAppends.set(`${term} ${prevIndex} ${route}`, names);
    // A small relayed message may be resent. A new relay route drops large messages at first, and the resulting gap
    // makes the receiver reject the small messages that follow.
    const isSmallRelayed = packet.kind === 'relayed' && message.length <= largeMessageBytes;
    const carried = this.#carried.get(connection) ?? new Map<string, number>();
    this.#carried.set(connection, carried);
    for (const name of names) {
      const sentMs = carried.get(name);
      if (!isSmallRelayed) carried.set(name, this.#world.clock.now());
      if (sentMs === undefined) continue;
      if (isSmallRelayed) this.#world.recordExemption('smallRelayed');
      else if (this.#refused.delete(name)) this.#world.recordExemption('rejectedPayload');
      else if (ignoredMs > sentMs - gapMs) this.#world.recordExemption('ignoredMessage');
      else this.#world.fail('no large payload is sent twice', `${from} sends ${name} again`);
    }
  }

  /** The payloads that a response rejects: a forwarded command, or relayed entries that follow the gap of a new route. */
  #rejectedBy({ type, outcome, id, term, result }: Fields, route: string): readonly string[] {
    if (type === 'forwardResponse' && (outcome as Fields)['kind'] === 'refused')
      return [`forwarded command ${id} ${route}`];
    if (type !== 'appendResponse') return [];
    const { kind, prevIndex } = result as Fields;
    if (kind !== 'inconsistent') return [];
    return this.#relayedAppends.get(`${term} ${prevIndex} ${route}`) ?? [];
  }
}

const lengthOf = (bytes: unknown): number => (bytes instanceof Uint8Array ? bytes.length : 0);

/** Returns an ID for each large payload in a message: entries, snapshot blocks, or a forwarded command. */
function largePartsOf(fields: Fields): string[] {
  const { type, term, entries, snapshot, offset, data, id, command } = fields;
  switch (type) {
    case 'appendRequest':
      return (entries as Fields[])
        .filter((entry) => lengthOf(entry['command']) >= largeBytes)
        .map((entry) => `entry ${entry['index']} in term ${term}`);
    case 'snapshotRequest': {
      // A retransmission may start at a different offset, so each aligned block has its own ID.
      const first = Math.ceil(Number(offset) / largeBytes);
      const end = Math.floor((Number(offset) + lengthOf(data)) / largeBytes);
      const name = `snapshot ${(snapshot as Fields)['index']} in term ${term}`;
      return Array.from(
        { length: end - first },
        (_, at) => `byte ${(first + at) * largeBytes} of ${name}`,
      );
    }
    case 'forwardRequest':
      return lengthOf(command) >= largeBytes ? [`forwarded command ${id}`] : [];
    default:
      return [];
  }
}
