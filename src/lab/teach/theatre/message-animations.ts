/**
 * Computes the message animations for one script step. Messages are grouped into rounds that move simultaneously. A
 * message that is sent in reaction to another moves in the following round.
 */

import type { Message } from '../../../raft/index.ts';
import type { Event } from '../../simulate/scenario/events.ts';
import { formatMessageFields } from '../../simulate/scenario/messages.ts';
import type { Command } from '../../simulate/scenario/notation.ts';
import type { Frame } from './session.ts';

export interface MessageAnimation {
  readonly number: number;
  readonly message: Message<Command>;
  readonly fields: string;
  /** `leaves` means that the message is still in flight at the end of the step. */
  readonly fate: 'arrives' | 'lost' | 'leaves';
  readonly round: number;
}

export function messageAnimationsOf({ events, numberOf }: Frame): readonly MessageAnimation[] {
  const sentIn = new Map<Message<Command>, number>();
  const flights: MessageAnimation[] = [];
  const arrived = new Set<Message<Command>>();
  let latest = 0;
  let tickStartRound = 0;

  const add = (message: Message<Command>, fate: MessageAnimation['fate'], round: number): void => {
    flights.push({
      number: numberOf(message),
      message,
      fields: formatMessageFields(message),
      fate,
      round,
    });
    latest = Math.max(latest, round + 1);
  };

  const walk = (list: readonly Event[], base: number): void => {
    for (const { data, children } of list) {
      if (data.kind === 'sent') {
        sentIn.set(data.message, base);
      } else if (data.kind === 'delivered' || data.kind === 'lost') {
        const round = Math.max(sentIn.get(data.message) ?? 0, tickStartRound);
        arrived.add(data.message);
        add(data.message, data.kind === 'lost' ? 'lost' : 'arrives', round);
        walk(children, round + 1);
      } else {
        // Animate a tick's messages only after all earlier messages have finished moving.
        if (data.kind === 'tick') tickStartRound = latest;
        walk(children, data.kind === 'tick' ? latest : base);
      }
    }
  };
  walk(events, 0);
  for (const [message, round] of sentIn) {
    if (!arrived.has(message)) add(message, 'leaves', round);
  }
  return flights;
}
