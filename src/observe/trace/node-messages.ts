/** Finds the messages that a core sends or receives in an event. */

import type { Message } from '../../raft/index.ts';
import { jsonOf } from './encode.ts';
import type { TraceEvent } from './format.ts';

/**
 * The messages that a core sends: at once, or when their write is durable. The trace of a node does
 * not say exactly when.
 */
export function messagesSent(event: TraceEvent): readonly Message<unknown>[] {
  if (event.kind !== 'drain') return [];
  return event.effects.flatMap((effect) => {
    if (effect.kind === 'send') return [effect.message];
    return effect.kind === 'persist' ? effect.messages : [];
  });
}

export function messageReceived(event: TraceEvent): Message<unknown> | null {
  if (event.kind !== 'step' || event.input.kind !== 'receive') return null;
  return event.input.message;
}

/** A string that matches a sent message with its receipt. Entries are identified by index and term. */
export function fingerprintOf(message: Message<unknown>): string {
  switch (message.kind) {
    case 'appendRequest': {
      const { entries, ...rest } = message;
      return jsonOf([sorted(rest), entries.map(({ index, term }) => [index, term])]);
    }
    case 'snapshotRequest': {
      const { data, snapshot, ...rest } = message;
      return jsonOf([sorted(rest), snapshot.index, snapshot.term, data.length]);
    }
    case 'appendResponse':
    case 'snapshotResponse': {
      const { result, ...rest } = message;
      return jsonOf([sorted(rest), sorted(result)]);
    }
    default:
      return jsonOf(sorted(message));
  }
}

/** Sorts the fields, because parsing may have changed their order. */
function sorted(fields: object): readonly (readonly [string, unknown])[] {
  return Object.entries(fields).sort(([a], [b]) => (a < b ? -1 : 1));
}
