/**
 * Encodes node-to-node packets as Maelstrom messages. A packet is either a whole message body
 * (src/replica/relaying/packet-fields.ts), or one of several in a bundle:
 *
 * ```
 * {"type":"bundle","parts":"[{\"type\": …}, …]"}
 * ```
 *
 * Maelstrom processes one long string much faster than many separate JSON values, so a bundle's packets are serialized
 * into one string.
 */

import { type Json, parseJson } from '../../machine/json.ts';
import { FieldFault } from '../../raft/parsing/fields.ts';
import type { Packet } from '../../replica/index.ts';
import { parsePacket, typedFields } from '../../replica/relaying/packet-fields.ts';
import { malformed } from '../errors.ts';
import type { Body } from '../message.ts';

/** The transport's own message types, in addition to the Raft message kinds. */
export const packetTypes = ['relay', 'survey', 'bundle'] as const;

/** The maximum number of parts in a bundle. No correct node sends more. */
const maxBundleParts = 100_000;

/** The parts of a bundle. They become a string when the message is written as JSON. */
export class BundledBodies {
  readonly bodies: readonly Body[];

  constructor(bodies: readonly Body[]) {
    this.bodies = bodies;
  }

  toJSON(): string {
    return JSON.stringify(this.bodies);
  }
}

/** Bundles message bodies into one. A single body is returned unchanged, unless it carries several log entries. */
export function bundleBody(bodies: readonly Body[]): Body {
  const only = bodies[0];
  if (only !== undefined && bodies.length === 1 && !hasManyEntries(only)) return only;
  return { type: 'bundle', parts: new BundledBodies(bodies) as unknown as Json };
}

function hasManyEntries(body: Body): boolean {
  if (body.type !== 'appendRequest') return false;
  const { entries } = body;
  return Array.isArray(entries) && entries.length > 1;
}

/**
 * Unpacks the packets in a message body. The Raft messages inside them are not validated yet.
 *
 * @throws RpcError when the message is malformed
 */
export function parsePackets(body: Body): readonly Packet<Body>[] {
  try {
    if (body.type !== 'bundle') return [parsePacket(body)];
    const parts = partsOf(body);
    if (parts.length > maxBundleParts)
      throw malformed(`bundle has too many parts: ${parts.length}`);
    return parts.map((part: Json) => {
      const inner = typedFields(part, 'a part') as Body;
      if (inner.type === 'bundle') throw malformed('bundles must not be nested');
      return parsePacket(inner);
    });
  } catch (error) {
    throw error instanceof FieldFault ? malformed(error.message) : error;
  }
}

/**
 * Decodes the message bodies in a bundle, without validating them.
 *
 * @throws RpcError when they cannot be parsed
 */
export function partsOf({ parts: text }: Body): readonly Json[] {
  // In a simulation, messages are not written as JSON.
  if (text instanceof BundledBodies) return text.bodies as readonly Json[];
  if (typeof text !== 'string') throw malformed('parts is not a string');
  let parts: Json;
  try {
    parts = parseJson(text);
  } catch (error) {
    throw malformed(`parts: ${(error as Error).message}`);
  }
  if (!Array.isArray(parts)) throw malformed('parts is not an array');
  return parts;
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
      return mayArriveTwice(body['message'] as unknown as Body);
    case 'bundle':
      return partsOf(body).every((part) => mayArriveTwice(part as unknown as Body));
    default:
      return true;
  }
}
