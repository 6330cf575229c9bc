/** The ordered events of a scenario, from which traces are printed. */

import type { Effect, Message, NodeId, PersistEffect } from '../../../raft/index.ts';
import type { Command } from './notation.ts';

export type EventData =
  /** A message was sent. The trace omits this event if the same command also delivers the message. */
  | { readonly kind: 'sent'; readonly message: Message<Command> }
  /** A message has arrived; the events it caused are nested inside. */
  | { readonly kind: 'delivered'; readonly message: Message<Command> }
  | { readonly kind: 'lost'; readonly message: Message<Command>; readonly why: string }
  | {
      readonly kind: 'duplicated';
      readonly message: Message<Command>;
      readonly copy: Message<Command>;
    }
  /** A write was submitted to a disk. A slow disk completes the write later. */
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
  /** One tick of a command that runs several ticks. The events that the tick caused are nested inside it. */
  | { readonly kind: 'tick'; readonly number: number }
  /** A change that the script made to the cluster, as text. */
  | { readonly kind: 'note'; readonly topic: string; readonly text: string };

export interface Event {
  readonly data: EventData;
  readonly children: readonly Event[];
}

/** Records events while commands run. */
export class Journal {
  readonly #onEvent: (what: EventData) => void;
  #events: Event[] = [];
  readonly #omitted: Event[] = [];

  /** @param onEvent called for each event when it happens, before the events nested inside */
  constructor(onEvent: (what: EventData) => void = () => {}) {
    this.#onEvent = onEvent;
  }

  record(data: EventData): void {
    this.#events.push({ data, children: [] });
    this.#onEvent(data);
  }

  recordNote(topic: string, text: string): void {
    this.record({ kind: 'note', topic, text });
  }

  /** Records an event and runs `act`. Events recorded during `act` become children of that event. */
  recordNested(data: EventData, act: () => void): void {
    const outside = this.#events;
    const children: Event[] = [];
    outside.push({ data, children });
    this.#onEvent(data);
    this.#events = children;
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

  /** Excludes all events recorded since the last `take` from the printed trace. */
  omitRecorded(): void {
    this.#omitted.push(...this.take());
  }

  /** Removes and returns the events that `leaveOut` has excluded from the trace. */
  takeOmitted(): readonly Event[] {
    return this.#omitted.splice(0);
  }
}
