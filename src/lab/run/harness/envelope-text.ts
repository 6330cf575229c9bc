/** Serializes the harness's network messages to JSON, with caching. */

import type { Envelope } from '../../model/network/maelstrom-network.ts';

/**
 * Returns a message's JSON without the opening brace: `"src":…,"dest":…,"body":…}`. The result is cached, because it is
 * needed for both logging and delivery.
 */
export function textOf(envelope: Envelope): string {
  const { src, dest, body } = envelope.message;
  if (envelope.text === '') envelope.text = JSON.stringify({ src, dest, body }).slice(1);
  return envelope.text;
}
