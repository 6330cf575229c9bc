/** Maelstrom's messages: one JSON object per line. */

import { isJsonObject, type Json } from '../machine/json.ts';
import { malformed } from './errors.ts';

/** The body of a message. */
export interface Body {
  /** The kind of the message. The other fields depend on it. */
  readonly type: string;
  /** Set when the sender expects a reply. Unique among the sender's messages. */
  readonly msg_id?: number;
  /** The `msg_id` of the message that this one answers. */
  readonly in_reply_to?: number;
  readonly [field: string]: Json | undefined;
}

/** A message with its sender and receiver. */
export interface MaelstromMessage {
  /** Maelstrom numbers the messages of a test in the order in which they are sent. */
  readonly id?: number;
  /** The sender: a node, a client, or a service. */
  readonly src: string;
  /** The receiver. */
  readonly dest: string;
  readonly body: Body;
}

/** Where to send the reply to a request, even a malformed one. */
export interface ReturnAddress {
  /** The recipient of the reply. */
  readonly to: string;
  /** The node that the request was addressed to. */
  readonly from: string;
  readonly msgId: number;
}

/** A message, or a description of what is wrong with it. */
export type CheckedMessage =
  | { readonly ok: true; readonly message: MaelstromMessage }
  | { readonly ok: false; readonly fault: string };

/** Checks the envelope, and the fields that every body has. */
export function checkMessage(value: Json): CheckedMessage {
  if (!isJsonObject(value)) return invalid('not a JSON object');
  const { id, src, dest, body } = value;
  if (typeof src !== 'string' || src === '') return invalid('src must be a non-empty string');
  if (typeof dest !== 'string' || dest === '') return invalid('dest must be a non-empty string');
  if (!isJsonObject(body)) return invalid('body is not an object');
  const { type, msg_id, in_reply_to } = body;
  if (typeof type !== 'string' || type === '') return invalid('body has no type');
  if (!isAbsentOrId(msg_id)) return invalid('msg_id is not an integer');
  if (!isAbsentOrId(in_reply_to)) return invalid('in_reply_to is not an integer');
  // The cast is safe, because every field that `Body` declares was validated above.
  const checked = body as unknown as Body;
  if (typeof id !== 'number') return { ok: true, message: { src, dest, body: checked } };
  return { ok: true, message: { id, src, dest, body: checked } };
}

function invalid(fault: string): CheckedMessage {
  return { ok: false, fault };
}

function isAbsentOrId(value: Json | undefined): boolean {
  return value === undefined || Number.isSafeInteger(value);
}

/** Extracts the reply address from a possibly malformed message. Returns null unless the message expects a reply. */
export function returnAddress(value: Json): ReturnAddress | null {
  if (!isJsonObject(value) || !isJsonObject(value['body'])) return null;
  const { src, dest } = value;
  const { msg_id, in_reply_to } = value['body'];
  const isAnswerable =
    typeof src === 'string' &&
    src !== '' &&
    typeof dest === 'string' &&
    dest !== '' &&
    typeof msg_id === 'number' &&
    Number.isSafeInteger(msg_id);
  // Never reply to a reply, because two nodes could then exchange errors forever.
  return isAnswerable && in_reply_to === undefined ? { to: src, from: dest, msgId: msg_id } : null;
}

/** Validates and returns the `node_ids` field of `init`. */
export function checkNodeIds(value: Json | undefined): string[] {
  if (!Array.isArray(value)) throw malformed('node_ids is not an array');
  const nodeIds = value.map((name: Json) => {
    if (typeof name !== 'string' || name === '')
      throw malformed('node_ids contains an invalid node ID');
    return name;
  });
  if (new Set(nodeIds).size !== nodeIds.length)
    throw malformed('node_ids contains a duplicate node ID');
  return nodeIds;
}
