/** Looks inside the lines that Maelstrom nodes send to each other: see maelstrom/transport/envelope.ts. */

import type { Body } from '../../../maelstrom/message.ts';
import { partsOf } from '../../../maelstrom/transport/envelope.ts';

/** Returns the body with a bundle's messages as JSON values instead of a string, also if the bundle is relayed. */
export function withDecodedParts(body: Body): Body {
  if (body.type === 'bundle') return { ...body, parts: partsOf(body) };
  if (body.type !== 'relay') return body;
  return { ...body, message: withDecodedParts(body['message'] as Body) as Body['message'] };
}

/**
 * Whether a test network is allowed to duplicate this message. False if it contains a `forwardRequest`, because the
 * `Transport` contract requires at-most-once delivery for forwarded requests.
 */
export function mayArriveTwice(body: Body): boolean {
  switch (body.type) {
    case 'forwardRequest':
      return false;
    case 'relay':
      return mayArriveTwice(body['message'] as Body);
    case 'bundle':
      return partsOf(body).every((part) => mayArriveTwice(part as Body));
    default:
      return true;
  }
}
