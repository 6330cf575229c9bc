/** Converts peer messages to plain objects for serialization as JSON or CBOR. */

import type { Fields } from '../raft/parsing/fields.ts';
import type { PeerMessage } from './transport.ts';

/** The fields of an outgoing message. They are mutable, so that the caller can adjust them before encoding. */
interface OutgoingFields {
  readonly type: string;
  [name: string]: unknown;
}

/**
 * Returns a message's fields without the envelope, and with its kind as `type`. Frequent kinds use object literals,
 * which is many times faster than copying fields in a loop.
 */
export function fieldsOf(message: PeerMessage<unknown, unknown>): OutgoingFields {
  const { kind: type } = message;
  switch (type) {
    case 'appendRequest': {
      const { term, prevIndex, prevTerm, entries, commitIndex, round, electionTicks } = message;
      return { type, term, prevIndex, prevTerm, entries, commitIndex, round, electionTicks };
    }
    case 'appendResponse': {
      const { term, round, result, isBehind } = message;
      return isBehind ? { type, term, round, result, isBehind } : { type, term, round, result };
    }
    case 'heartbeatRequest': {
      const { term, commitIndex, round, electionTicks } = message;
      return { type, term, commitIndex, round, electionTicks };
    }
    case 'heartbeatResponse': {
      const { term, round, matchIndex, priority, isBehind } = message;
      if (isBehind) return { type, term, round, matchIndex, priority, isBehind };
      return { type, term, round, matchIndex, priority };
    }
    case 'commitHint': {
      const { term, commitIndex, electionTicks } = message;
      return { type, term, commitIndex, electionTicks };
    }
    case 'readIndexRequest':
      return { type, term: message.term, sequence: message.sequence };
    case 'readIndexResponse':
      return { type, term: message.term, sequence: message.sequence, index: message.index };
    case 'forwardRequest': {
      const { id, attempt, command, timeoutMs, bytes } = message;
      if (bytes === undefined) return { type, id, attempt, command, timeoutMs };
      return { type, id, attempt, command, timeoutMs, bytes };
    }
    case 'forwardResponse':
      return { type, id: message.id, attempt: message.attempt, outcome: message.outcome };
    default: {
      const fields: OutgoingFields = { type };
      for (const name in message) {
        if (name !== 'kind' && name !== 'from' && name !== 'to')
          fields[name] = (message as unknown as Fields)[name];
      }
      return fields;
    }
  }
}

/** Like `fieldsOf`, but encodes snapshot data as base64, because JSON has no binary type. */
export function jsonFieldsOf(message: PeerMessage<unknown, unknown>): OutgoingFields {
  const fields = fieldsOf(message);
  if (message.kind === 'snapshotRequest') {
    fields['data'] = Buffer.from(message.data).toString('base64');
  }
  return fields;
}
