/** Extracts the Raft messages that a node sends or receives in a trace event. */

import type { Message } from '../../raft/index.ts';
import { jsonOf } from './encode.ts';
import type { TraceEvent } from './format.ts';

/**
 * Returns the Raft messages sent in a trace event. This includes messages that are sent only after a write is durable,
 * because a node's trace does not record exactly when that happens.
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

/** Computes a key for matching a message's send and receive events. Log entries contribute only index and term. */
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
