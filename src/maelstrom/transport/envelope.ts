/**
 * An envelope is the body of one line between nodes. It is a single message, or a bundle of several:
 *
 * ```
 * {"type":"heartbeatRequest","term":3, …}
 * {"type":"bundle","parts":"[{\"type\":\"appendResponse\", …},{\"type\":\"forwardRequest\", …}]"}
 * ```
 *
 * Maelstrom spends CPU time on each line, almost regardless of its length, and processes one long string much faster than
 * many separate JSON values. So a bundle's messages are serialized into one string.
 */

import { type Json, parseJson } from '../../machine/json.ts';
import { jsonFieldsOf } from '../../replica/message-fields.ts';
import { type PeerFormat, parsePeerMessage } from '../../replica/parse-peer-message.ts';
import { typedFields } from '../../replica/relaying/packet-fields.ts';
import type { PeerMessage } from '../../replica/transport.ts';
import { malformed } from '../errors.ts';
import type { Body } from '../message.ts';

type Message = PeerMessage<unknown, unknown>;

/** The transport's own message types, in addition to the Raft message kinds. */
export const packetTypes = ['relay', 'survey', 'bundle'] as const;

/** The maximum length of a bundle's JSON. A longer message is sent alone. */
const maxBundleLength = 256 * 1024;

/** The maximum number of parts in a bundle. No correct node sends more. */
const maxBundleParts = 100_000;

/** Passes the messages for one peer to `send`, in order, in as few envelopes as possible. */
export function seal(
  messages: readonly Message[],
  send: (envelope: Body, contents: readonly Message[]) => void,
): void {
  if (messages.length === 1 && !hasManyEntries(messages[0])) return sendAlone(messages, send);
  const parts = messages.map((message) => JSON.stringify(jsonFieldsOf(message)));
  for (let first = 0, end = 1; first < messages.length; first = end++) {
    let length = (parts[first] as string).length;
    for (; end < parts.length && length + (parts[end] as string).length <= maxBundleLength; end++)
      length += (parts[end] as string).length;
    const contents = messages.slice(first, end);
    if (contents.length === 1 && !hasManyEntries(contents[0])) sendAlone(contents, send);
    else send({ type: 'bundle', parts: ['[', parts.slice(first, end), ']'].join('') }, contents);
  }
}

function sendAlone(contents: readonly Message[], send: Parameters<typeof seal>[1]): void {
  send(jsonFieldsOf(contents[0] as Message) as Body, contents);
}

function hasManyEntries(message: Message | undefined): boolean {
  return message?.kind === 'appendRequest' && message.entries.length > 1;
}

/**
 * Parses the messages in an envelope, and checks each field.
 *
 * @throws Error if one of them is malformed
 */
export function unseal<Command, Result>(
  from: string,
  to: string,
  envelope: Body,
  format: PeerFormat<Command, Result>,
): PeerMessage<Command, Result>[] {
  if (envelope.type !== 'bundle') return [parsePeerMessage(from, to, envelope, format)];
  return partsOf(envelope).map((part) =>
    parsePeerMessage(from, to, typedFields(part, 'a part'), format),
  );
}

/**
 * Decodes the messages in a bundle, without validating them.
 *
 * @throws RpcError when they cannot be parsed
 */
export function partsOf({ parts: text }: Body): readonly Json[] {
  if (typeof text !== 'string') throw malformed('parts is not a string');
  let parts: Json;
  try {
    parts = parseJson(text);
  } catch (error) {
    throw malformed(`parts: ${(error as Error).message}`);
  }
  if (!Array.isArray(parts)) throw malformed('parts is not an array');
  if (parts.length > maxBundleParts) throw malformed(`bundle has too many parts: ${parts.length}`);
  return parts;
}
