import type { Fields } from '../../src/raft/parsing/fields.ts';
import { jsonFieldsOf } from '../../src/replica/message-fields.ts';
import type { PeerMessage } from '../../src/replica/transport.ts';

/** Returns a message's JSON fields, without `type`. */
export function peerMessageFields(message: PeerMessage<unknown, unknown>): Fields {
  const { type: _type, ...fields } = jsonFieldsOf(message);
  return fields;
}
