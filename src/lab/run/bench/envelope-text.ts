/** Serializes messages. */

import { membersOf } from '../../../maelstrom/message.ts';
import type { Envelope } from '../../ground/network/maelstrom-network.ts';

/**
 * The message as the last members of a JSON object, with the closing brace:
 * `"src":…,"dest":…,"body":…}`. The text is kept, because each message is logged twice and
 * delivered.
 */
export function textOf(envelope: Envelope): string {
  if (envelope.text === '') envelope.text = membersOf(envelope.message);
  return envelope.text;
}
