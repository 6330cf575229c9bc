/**
 * Computes the message animations for one script step. Messages are grouped into rounds that move simultaneously. A
 * message that is sent in reaction to another moves in the following round.
 */

import type { Message } from '../../../raft/index.ts';
import type { Event } from '../../simulate/scenario/events.ts';
import { formatMessageFields } from '../../simulate/scenario/messages.ts';
import type { Command } from '../../simulate/scenario/notation.ts';
import type { Frame } from './session.ts';

export interface Flight {
  readonly number: number;
  readonly message: Message<Command>;
  readonly fields: string;
  /** `leaves` means that the message is still in flight at the end of the step. */
  readonly fate: 'arrives' | 'lost' | 'leaves';
  readonly wave: number;
}

export function flightsOf({ events, numberOf }: Frame): readonly Flight[] {
  const sentIn = new Map<Message<Command>, number>();
  const flights: Flight[] = [];
  const arrived = new Set<Message<Command>>();
  let latest = 0;
  let tickBegins = 0;

  const add = (message: Message<Command>, fate: Flight['fate'], wave: number): void => {
    flights.push({
      number: numberOf(message),
      message,
      fields: formatMessageFields(message),
      fate,
      wave,
    });
    latest = Math.max(latest, wave + 1);
  };

  const walk = (list: readonly Event[], base: number): void => {
    for (const { what, inside } of list) {
      if (what.kind === 'sent') {
        sentIn.set(what.message, base);
      } else if (what.kind === 'delivered' || what.kind === 'lost') {
        const wave = Math.max(sentIn.get(what.message) ?? 0, tickBegins);
        arrived.add(what.message);
        add(what.message, what.kind === 'lost' ? 'lost' : 'arrives', wave);
        walk(inside, wave + 1);
      } else {
        // Animate a tick's messages only after all earlier messages have finished moving.
        if (what.kind === 'tick') tickBegins = latest;
        walk(inside, what.kind === 'tick' ? latest : base);
      }
    }
  };
  walk(events, 0);
  for (const [message, wave] of sentIn) {
    if (!arrived.has(message)) add(message, 'leaves', wave);
  }
  return flights;
}
