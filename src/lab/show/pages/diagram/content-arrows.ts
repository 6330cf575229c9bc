/**
 * Turns messages into arrows when there are only traces of nodes, not of the network. It matches
 * the messages that one node sent with those that another received, by their contents. Among
 * equal messages, the first one sent is assumed to be the first one received.
 */

import type { Effect } from '../../../../raft/index.ts';
import { addToGroup } from '../../../model/collections.ts';
import type { Arrow } from './arrows.ts';
import type { Body } from './bodies.ts';
import type { RetentionBuffer } from './retention-buffer.ts';

interface NodeMessage {
  readonly kind: string;
  readonly from: string;
  readonly to: string;
}

/** Messages that are sent only when the write with this token is durable. */
interface HeldMessages {
  readonly token: number;
  readonly messages: readonly NodeMessage[];
}

/** The arrows of identical messages: those still in flight, and the one that arrived most recently. */
interface EqualArrows {
  readonly inFlight: Arrow[];
  arrived: Arrow | null;
}

export class ContentArrows {
  readonly #buffer: RetentionBuffer<Arrow>;
  readonly #laneOf: (name: string) => number | null;
  readonly #byContent = new Map<string, EqualArrows>();
  readonly #held = new Map<string, HeldMessages[]>();
  #packet = 0;

  constructor(buffer: RetentionBuffer<Arrow>, laneOf: (name: string) => number | null) {
    this.#buffer = buffer;
    this.#laneOf = laneOf;
  }

  drain(atUs: number, node: string, effects: readonly Effect<unknown>[]): void {
    for (const effect of effects) {
      if (effect.kind === 'send') this.#send(atUs, effect.message);
      // Traces are untrusted input, and the fields of effects have not been validated.
      if (effect.kind === 'persist' && Array.isArray(effect.messages)) {
        addToGroup(this.#held, node, { token: effect.token, messages: effect.messages });
      }
    }
  }

  /** Records that the node's writes up to `token` are durable, and adds arrows for the messages that awaited them. */
  persisted(atUs: number, node: string, token: number): void {
    const held = this.#held.get(node) ?? [];
    while (held[0] !== undefined && held[0].token <= token) {
      for (const message of held.shift()?.messages ?? []) this.#send(atUs, message);
    }
  }

  /** Handles a node's crash or halt: discards the outgoing messages that were still waiting for a disk write. */
  stopped(node: string): void {
    this.#held.delete(node);
  }

  receive(atUs: number, message: NodeMessage | undefined): void {
    if (!isMessage(message)) return;
    const equalArrows = this.#byContent.get(keyOf(message));
    const arrow = equalArrows?.inFlight.shift();
    if (equalArrows !== undefined && arrow !== undefined) {
      arrow.endUs = atUs;
      arrow.fate = 'received';
      equalArrows.arrived = arrow;
    } else if (equalArrows !== undefined && equalArrows.arrived !== null) {
      const { sentUs } = equalArrows.arrived;
      this.#buffer.keep(sentUs, { ...equalArrows.arrived, endUs: atUs, fate: 'receivedAgain' });
    } else {
      // The sender's trace is missing or begins later, so the sending time is unknown.
      const unknown = this.#arrow(atUs, message);
      if (unknown === null) return;
      unknown.endUs = atUs;
      unknown.fate = 'sentUnseen';
      this.#buffer.keep(atUs, unknown);
    }
  }

  #send(atUs: number, message: NodeMessage | undefined): void {
    if (!isMessage(message)) return;
    const key = keyOf(message);
    const arrow = this.#arrow(atUs, message, () => this.#byContent.delete(key));
    if (arrow === null) return;
    const equalArrows = this.#byContent.get(key);
    if (equalArrows === undefined) this.#byContent.set(key, { inFlight: [arrow], arrived: null });
    else equalArrows.inFlight.push(arrow);
    this.#buffer.keep(atUs, arrow);
  }

  #arrow(
    atUs: number,
    { kind, from, to, ...fields }: NodeMessage,
    forget = () => {},
  ): Arrow | null {
    const sender = this.#laneOf(from);
    const receiver = this.#laneOf(to);
    if (sender === null || receiver === null) return null;
    const body: Body = { ...fields, type: kind };
    const packet = this.#packet++;
    return {
      sentUs: atUs,
      endUs: null,
      fate: 'inFlight',
      from: sender,
      to: receiver,
      origin: null,
      packet,
      body,
      forget,
    };
  }
}

function isMessage(message: Partial<NodeMessage> | null | undefined): message is NodeMessage {
  const names = [message?.kind, message?.from, message?.to];
  return names.every((name) => typeof name === 'string');
}

/** A key for the message's contents that does not depend on field order. */
function keyOf(message: NodeMessage): string {
  return JSON.stringify(message, (_, value: unknown) => {
    if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
    return ArrayBuffer.isView(value) ? value : Object.fromEntries(Object.entries(value).sort());
  });
}
