/** Measures commands, and rejects those that the other nodes could not parse, before they get into the log. */

import { maxJsonDepth } from '../machine/json.ts';
import { exceededLimit, type JsonLimits } from '../machine/json-text.ts';
import { malformed } from './errors.ts';

/** The maximum size of a command as JSON, in bytes. A command must fit in a single message line to a peer. */
const maxCommandBytes = 8 * 1024 * 1024;

/** The depth leaves room for the peer message that wraps the command. */
const commandLimits: JsonLimits = {
  depth: maxJsonDepth - 15,
  containers: Number.POSITIVE_INFINITY,
};

/** @throws RpcError when the command exceeds a limit */
export function checkedSizeOf(command: unknown): number {
  const text = JSON.stringify(command);
  const bytes = Buffer.byteLength(text);
  if (bytes > maxCommandBytes)
    throw malformed(`command size of ${bytes} bytes exceeds the limit of ${maxCommandBytes}`);
  const exceeded = exceededLimit(text, commandLimits);
  if (exceeded !== null) throw malformed(`the command is ${exceeded}`);
  return bytes;
}

/** The size of a command as JSON, in bytes. */
export function sizeOf(command: unknown): number {
  return Buffer.byteLength(JSON.stringify(command));
}
