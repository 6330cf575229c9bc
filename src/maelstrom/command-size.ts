/** Measures commands, and rejects those that the other nodes could not parse, before they get into the log. */

import { maxJsonDepth, stringifyJson } from '../machine/json.ts';
import { exceededLimit, type JsonLimits } from '../machine/json-text.ts';
import { malformed } from './errors.ts';

/** The maximum size of a command as JSON, in bytes. A command must fit in a single message line to a peer. */
const maxCommandBytes = 8 * 1024 * 1024;

/** The limits of a line. Parsed, this many empty objects take 64 MB. */
export const lineLimits: JsonLimits = { depth: maxJsonDepth, containers: 1_000_000 };

/** These leave room for the peer message that wraps the command, and for the other entries of an append. */
const commandLimits: JsonLimits = { depth: maxJsonDepth - 15, containers: 500_000 };

/** @throws RpcError when the command exceeds a limit */
export function checkedSizeOf(command: unknown): number {
  const text = stringifyJson(command);
  const bytes = Buffer.byteLength(text);
  if (bytes > maxCommandBytes)
    throw malformed(`command size of ${bytes} bytes exceeds the limit of ${maxCommandBytes}`);
  const exceeded = exceededLimit(text, commandLimits);
  if (exceeded !== null) throw malformed(`the command is ${exceeded}`);
  return bytes;
}

/** The size of a command as JSON, in bytes. */
export function sizeOf(command: unknown): number {
  return Buffer.byteLength(stringifyJson(command));
}
