/**
 * Turns network events into arrows: each message is sent once, and received or lost. A `bundle`
 * is split into its messages, and a `relay` is shown as the message that it carries. Their
 * formats are in src/maelstrom/transport/envelope.ts.
 */

import type { Body } from './bodies.ts';
import type { Fate } from './format.ts';
import type { RetainedItem, RetentionBuffer } from './retention-buffer.ts';

/** One message on its way from one node to the next. Times are in microseconds. */
export interface Arrow extends RetainedItem {
  readonly sentUs: number;
  /** When the message was received or lost; null while it is in flight. */
  endUs: number | null;
  fate: Fate;
  readonly from: number;
  readonly to: number;
  /** The original sender of a relayed message; null for a direct message. */
  readonly origin: number | null;
  readonly packet: number;
  readonly body: Body;
}

/** A bundle with more messages than this is drawn as a single arrow instead of being split. */
const maxParts = 1000;

export class NetworkArrows {
  readonly #buffer: RetentionBuffer<Arrow>;
  readonly #laneOf: (name: string) => number | null;
  /** The arrows of each packet, by its ID in the trace. */
  readonly #packets = new Map<number, readonly Arrow[]>();
  #packet = 0;
  clientMessages = 0;

  /** @param laneOf returns a node's lane index in the diagram, or null for a client */
  constructor(buffer: RetentionBuffer<Arrow>, laneOf: (name: string) => number | null) {
    this.#buffer = buffer;
    this.#laneOf = laneOf;
  }

  send(sentUs: number, id: number, from: string, to: string, body: Body): void {
    const sender = this.#laneOf(from);
    const receiver = this.#laneOf(to);
    if (sender === null || receiver === null) {
      this.clientMessages++;
      return;
    }
    const packet = this.#packet++;
    const { origin, envelope, relay } = unwrap(body);
    const arrows = partsOf(envelope).map((part): Arrow => {
      return {
        sentUs,
        endUs: null,
        fate: 'inFlight',
        from: sender,
        to: receiver,
        origin: origin === null ? null : this.#laneOf(origin),
        packet,
        body: relay === undefined ? part : { ...part, relay },
        forget: () => this.#packets.delete(id),
      };
    });
    this.#packets.set(id, arrows);
    for (const arrow of arrows) this.#buffer.keep(sentUs, arrow);
  }

  /** Records a packet's delivery or loss. Ignores packets that predate the trace or were dropped to limit page size. */
  end(atUs: number, id: number, isLost: boolean): void {
    const arrows = this.#packets.get(id) ?? [];
    const isDuplicate = arrows.some(({ endUs }) => endUs !== null);
    for (const arrow of arrows) {
      if (!isDuplicate) {
        arrow.endUs = atUs;
        arrow.fate = isLost ? 'lost' : 'received';
      } else {
        const fate = isLost ? 'lost' : 'receivedAgain';
        this.#buffer.keep(arrow.sentUs, { ...arrow, endUs: atUs, fate });
      }
    }
  }
}

function partsOf(body: Body): readonly Body[] {
  const parts = body['parts'];
  if (body.type !== 'bundle' || !Array.isArray(parts) || parts.length > maxParts) return [body];
  return parts.every(isBody) ? parts : [body];
}

function unwrap(body: Body): {
  readonly origin: string | null;
  readonly envelope: Body;
  readonly relay?: object;
} {
  const { type, message, origin, number, path } = body;
  if (type !== 'relay' || typeof origin !== 'string' || !isBody(message)) {
    return { origin: null, envelope: body };
  }
  return { origin, envelope: message, relay: { number, path } };
}

function isBody(value: unknown): value is Body {
  return (
    typeof value === 'object' &&
    value !== null &&
    typeof (value as { readonly type?: unknown }).type === 'string'
  );
}
