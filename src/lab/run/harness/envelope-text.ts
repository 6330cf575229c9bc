/** Serializes the harness's network messages to JSON, with caching. */

import { membersOf } from '../../../maelstrom/message.ts';
import type { Envelope } from '../../model/network/maelstrom-network.ts';

/**
 * Returns a message's JSON without the opening brace: `"src":…,"dest":…,"body":…}`. The result is cached, because it is
 * needed for both logging and delivery.
 */
export function textOf(envelope: Envelope): string {
  if (envelope.text === '') envelope.text = membersOf(envelope.message);
  return envelope.text;
}
