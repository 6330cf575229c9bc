/** The ordered events of a scenario, from which traces are printed. */

import type { Effect, Message, NodeId, PersistEffect } from '../../../raft/index.ts';
import type { Command } from './notation.ts';

export type EventData =
  /** A message was sent. Not printed when its arrival is in the same trace. */
  | { readonly kind: 'sent'; readonly message: Message<Command> }
  /** A message has arrived; the events it caused are nested inside. */
  | { readonly kind: 'delivered'; readonly message: Message<Command> }
  | { readonly kind: 'lost'; readonly message: Message<Command>; readonly why: string }
  | {
      readonly kind: 'duplicated';
      readonly message: Message<Command>;
      readonly copy: Message<Command>;
    }
  /** A write was given to a disk, which completes it later if it is slow. */
  | {
      readonly kind: 'write';
      readonly node: NodeId;
      readonly write: PersistEffect<Command>;
      readonly isDurable: boolean;
    }
  /** A slow disk has completed a write. */
  | { readonly kind: 'synced'; readonly node: NodeId; readonly write: PersistEffect<Command> }
  /** Any other effect of the core. */
  | { readonly kind: 'effect'; readonly node: NodeId; readonly effect: Effect<Command> }
  /** One of several ticks of a command; its events are nested inside. */
  | { readonly kind: 'tick'; readonly number: number }
  /** A change that the script made to the cluster, as text. */
  | { readonly kind: 'note'; readonly topic: string; readonly text: string };

export interface Event {
  readonly what: EventData;
  readonly inside: readonly Event[];
}

/** Records events while commands run. */
export class Journal {
  readonly #onEvent: (what: EventData) => void;
  #events: Event[] = [];
  readonly #leftOut: Event[] = [];

  /** @param onEvent called for each event when it happens, before the events nested inside */
  constructor(onEvent: (what: EventData) => void = () => {}) {
    this.#onEvent = onEvent;
  }

  record(what: EventData): void {
    this.#events.push({ what, inside: [] });
    this.#onEvent(what);
  }

  note(topic: string, text: string): void {
    this.record({ kind: 'note', topic, text });
  }

  /** Records an event, and all events during `act` inside it. */
  enclose(what: EventData, act: () => void): void {
    const outside = this.#events;
    const inside: Event[] = [];
    outside.push({ what, inside });
    this.#onEvent(what);
    this.#events = inside;
    try {
      act();
    } finally {
      this.#events = outside;
    }
  }

  /** Returns the events since the last call. */
  take(): readonly Event[] {
    return this.#events.splice(0);
  }

  /** Hides the events since the last call from the trace. */
  leaveOut(): void {
    this.#leftOut.push(...this.take());
  }

  /** Returns the hidden events since the last call. */
  takeLeftOut(): readonly Event[] {
    return this.#leftOut.splice(0);
  }
}
